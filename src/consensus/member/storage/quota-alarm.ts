import { api, encodeMessage, REQUEST } from "../../../wire/proto/index.ts";
import type { State } from "../../../state/apply/index.ts";
import type { BasicLogger, TextPort } from "../ports.ts";
import type { ProposalWaiter } from "../writes/proposals.ts";

/** The alarm can be cleared when less than this share of the quota is used. */
export const BACK_SHARE = 0.9;

const { NOSPACE } = api.ALARM_TYPE;
const { ACTIVATE, DEACTIVATE } = api.ALARM_ACTION;

export interface QuotaAlarmOptions {
  readonly memberId: bigint;
  readonly state: State;
  readonly logger: BasicLogger;
  readonly text: TextPort;
  readonly propose: (field: number, request: Uint8Array, waiter: ProposalWaiter) => void;
  /** Whether this member clears its own alarm automatically. */
  readonly autoDisarmNoSpace: boolean;
}

/**
 * The NOSPACE alarm of this member: raised when its page file reaches the quota. Invariant: it is
 * raised and cleared only by etcd's entries, so all members refuse the same writes.
 */
export class QuotaAlarm {
  readonly #options: QuotaAlarmOptions;
  #raising: Promise<void> | undefined;
  #isDisarming = false;

  constructor(options: QuotaAlarmOptions) {
    this.#options = options;
  }

  get #isRaised(): boolean {
    return this.#options.state.alarms.get(this.#options.memberId, NOSPACE) !== undefined;
  }

  /** Resolves when the alarm is raised, or could not be. Simultaneous calls share one entry. */
  raise(): Promise<void> {
    if (this.#isRaised) return Promise.resolve();
    this.#raising ??= this.#propose(ACTIVATE).then(() => {
      this.#raising = undefined;
    });
    return this.#raising;
  }

  /**
   * Like `raise`, with a warning in the log. Call it after an entry was applied for which there was
   * no space.
   */
  raiseFor(error: string): Promise<void> {
    const { logger, text, state } = this.#options;
    if (this.#raising === undefined) {
      logger.warn("message exceeded backend quota; raising alarm", {
        "quota-size-bytes": state.quota.bytesMax,
        "quota-size": text.bytes(state.quota.bytesMax),
        error,
      });
    }
    return this.raise();
  }

  /**
   * With `autoDisarmNoSpace`, clears this member's alarm once less than `BACK_SHARE` of the quota
   * is used, and that of a member that is gone and cannot do so. To be called about every second.
   */
  check(): void {
    const { autoDisarmNoSpace, memberId, logger, state } = this.#options;
    const { usedBytes, bytesMax } = state.quota;
    if (!autoDisarmNoSpace || this.#isDisarming) return;
    const isGone = (id: bigint): boolean => id !== 0n && state.members.get(id) === undefined;
    const ids = state.alarms.list(NOSPACE).map(({ memberID }) => memberID);
    const owner = ids.find((id) => id === memberId || isGone(id));
    if (owner === undefined || usedBytes >= BACK_SHARE * bytesMax) return;
    logger.info("space is back; clearing the NOSPACE alarm", {
      "db-size-bytes": usedBytes,
      "quota-size-bytes": bytesMax,
    });
    this.#isDisarming = true;
    void this.#propose(DEACTIVATE, owner).then(() => {
      this.#isDisarming = false;
    });
  }

  #propose(action: number, memberId = this.#options.memberId): Promise<void> {
    const { propose } = this.#options;
    const { promise, resolve } = Promise.withResolvers<void>();
    const request = encodeMessage(api.AlarmRequest, {
      action,
      memberID: memberId,
      alarm: NOSPACE,
    });
    propose(REQUEST.alarm, request, { settle: () => resolve(), fail: () => resolve() });
    return promise;
  }
}
