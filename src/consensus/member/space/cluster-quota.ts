import { ROOMY_SHARE, type State, untoldQuota } from "../../../state/apply/index.ts";
import type { BasicLogger, NetworkPort, PeerVersion, TimePort } from "../ports.ts";
import type { SpaceGauge } from "./space-gauge.ts";

/** The other voters are first asked when the file takes this share of the configured quota. */
const ASKING_SHARE = 1 / 2;
const ASK_INTERVAL_MS = 5000;

export interface ClusterQuotaOptions {
  readonly memberId: bigint;
  readonly state: Pick<State, "quota" | "members" | "alarms" | "store">;
  readonly leadership: { readonly leader: bigint };
  readonly space: Pick<SpaceGauge, "fileBytes" | "inUseBytes">;
  readonly network: Pick<NetworkPort, "activeSince" | "version">;
  readonly time: Pick<TimePort, "now">;
  readonly spawn: (work: Promise<unknown>) => void;
  readonly logger: BasicLogger;
}

/**
 * Makes this member go by the largest quota among the voters. Each member stores all that the
 * others accept, so a smaller quota could only cost the cluster its history, or refuse writes.
 */
export class ClusterQuota {
  readonly #options: ClusterQuotaOptions;
  /** The last answer of each voter. */
  readonly #told = new Map<bigint, PeerVersion>();
  /** The first request to each voter, which may have failed. */
  readonly #firstAsked = new Map<bigint, Promise<void>>();
  #askedAt = -Infinity;
  #hasWarned = false;

  constructor(options: ClusterQuotaOptions) {
    this.#options = options;
  }

  /** Resolves when each connected voter has been asked at least once, if the store is large. */
  async update(): Promise<void> {
    const { memberId, state, space, network, time, spawn } = this.#options;
    const { quota, members } = state;
    if (space.fileBytes < ASKING_SHARE * quota.configuredBytes && this.#firstAsked.size === 0)
      return;
    const voters = members.list().filter(({ id, isLearner }) => id !== memberId && !isLearner);
    const connected = voters.filter(({ id }) => network.activeSince(id) !== undefined);
    const isDue = time.now() - this.#askedAt >= ASK_INTERVAL_MS;
    if (isDue) this.#askedAt = time.now();
    for (const { id } of connected) {
      if (!this.#firstAsked.has(id)) this.#firstAsked.set(id, this.#ask(id));
      else if (isDue) spawn(this.#ask(id));
    }
    await Promise.all(connected.map(({ id }) => this.#firstAsked.get(id)!));
    quota.peerBytes = Math.max(0, ...voters.map(({ id }) => this.#told.get(id)?.quotaBytes ?? 0));
    this.#followLeader();
    this.#warnOfSmallQuota();
  }

  /**
   * etcd checks its quota for each entry that it applies. quord 2.0.0 tells no quota either, but
   * checks only the writes of its own clients, so nothing can be left to it. After a leader that
   * runs etcd, the store is judged as it is at a start on etcd's file.
   */
  #followLeader(): void {
    const { state, leadership } = this.#options;
    const { quota } = state;
    if (leadership.leader === 0n) return;
    const told = this.#told.get(leadership.leader);
    const isEtcd = told !== undefined && !told.raisesLearnersMax;
    if (quota.isLeftToLeader && !isEtcd)
      quota.earlierBytes = Math.max(quota.earlierBytes, untoldQuota(state));
    quota.isLeftToLeader = isEtcd;
  }

  async #ask(id: bigint): Promise<void> {
    const reply = await this.#options.network.version(id);
    if (reply.kind === "value") this.#told.set(id, reply.value);
  }

  #warnOfSmallQuota(): void {
    const { state, space, logger } = this.#options;
    const { configuredBytes, bytesMax, isLeftToLeader } = state.quota;
    const share = space.inUseBytes / configuredBytes;
    const isTooSmall =
      bytesMax > configuredBytes ? share >= ROOMY_SHARE : isLeftToLeader && share > 1;
    if (this.#hasWarned || !isTooSmall) return;
    this.#hasWarned = true;
    logger.warn("--quota-backend-bytes is too small for the store; using a larger quota", {
      "quota-backend-bytes": configuredBytes,
      "db-size-in-use-bytes": space.inUseBytes,
      "quota-size-bytes": bytesMax,
    });
  }
}
