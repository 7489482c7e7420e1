import { api, type Init } from "../../../wire/proto/index.ts";
import { kv, pipelined } from "../../../client/core/index.ts";
import { isTooLarge } from "../../../client/recipes/index.ts";
import { type Change, effectOf, type Settings } from "./changes.ts";
import type { CopiedChanges } from "./copied.ts";
import { Interruption, type NextResponse, Refusal, type Side } from "./side.ts";
import { type UnansweredWrite, wasApplied } from "./unanswered.ts";

/** The next attempt has no condition, so that a key which clients keep writing stops no mirror. */
const CONDITIONAL_ATTEMPTS = 3;
/** Writes that the destination's watch has yet to show. At this bound the session ends. */
const UNSEEN_MAX = 100_000;

export interface WriterOptions {
  readonly settings: Settings;
  /** The destination's present revision. Undefined if the user may not read there. */
  readonly revision: number | undefined;
  /** Gets each change that was written. */
  readonly copied: CopiedChanges | undefined;
  /** Gets the writes that are under way when the session ends. The next session empties it. */
  readonly unanswered: Set<UnansweredWrite>;
}

/**
 * Writes to the destination for one session. A write that got no answer may arrive after later
 * ones. A mirror that prunes sees that in its watch, and undoes it like any other write. Another
 * mirror could not bring a client's value back, so its writes have the condition that their keys
 * have not changed since the last known revision.
 */
export class Writer {
  /** Resolves when a write that is not of this session may have made the copy wrong. */
  readonly disturbed: Promise<void>;
  readonly #disturb: () => void;
  readonly #side: Side;
  readonly #options: WriterOptions;
  /** A condition needs the permission to read. */
  readonly #isConditional: boolean;
  /** The last known revision of the destination. */
  #revision: number;
  readonly #underWay = new Set<Promise<void>>();
  /** The revisions of own writes that the watch has yet to show. Undefined without a watch. */
  #unseen: Set<number> | undefined;

  constructor(side: Side, options: WriterOptions) {
    this.#side = side;
    this.#options = options;
    this.#isConditional = !options.settings.prunes && options.revision !== undefined;
    this.#revision = options.revision ?? 0;
    ({ promise: this.disturbed, resolve: this.#disturb } = Promise.withResolvers<void>());
  }

  /** Writes one transaction, or its halves if it exceeds a limit of the destination. */
  async write(changes: readonly Change[]): Promise<void> {
    if (changes.length === 0) return;
    if ((this.#unseen?.size ?? 0) >= UNSEEN_MAX)
      throw new Interruption("the watch of the destination has fallen behind");
    const sending = this.#send(changes, this.#isConditional ? CONDITIONAL_ATTEMPTS : 0);
    this.#underWay.add(sending);
    try {
      await sending.finally(() => this.#underWay.delete(sending));
    } catch (error) {
      if (!isOverLimit(error)) throw error;
      // The largest value that fits into a put does not fit into a transaction.
      if (changes.length === 1 && this.#isConditional) return this.#send(changes, 0);
      if (changes.length === 1) throw error;
      const half = changes.length >> 1;
      await this.write(changes.slice(0, half));
      await this.write(changes.slice(half));
    }
  }

  /**
   * Repeats what the last session's unanswered writes have not applied, which also makes their
   * conditions fail from then on. Writes without a condition are left to the comparison.
   */
  async finishUnanswered(): Promise<void> {
    const { unanswered, copied } = this.#options;
    if (!this.#isConditional) return unanswered.clear();
    for (const write of unanswered) {
      const examine = async (change: Change): Promise<Change[]> => {
        if (!(await wasApplied(this.#side, change, write.after))) return [change];
        copied?.add(change);
        return [];
      };
      const missing = await Array.fromAsync(pipelined(write.changes, examine));
      unanswered.delete(write);
      await this.write(missing.flat());
    }
  }

  async #send(changes: readonly Change[], conditionalAttempts: number): Promise<void> {
    const { unanswered, copied } = this.#options;
    const write = { changes, after: this.#revision };
    const compare = conditionalAttempts > 0 ? conditionOf(write) : [];
    const succeeded = await this.#call(changes, compare).catch((error: unknown) => {
      if (!(error instanceof Refusal)) unanswered.add(write);
      throw error;
    });
    if (!succeeded) return this.#send(changes, conditionalAttempts - 1);
    for (const change of changes) copied?.add(change);
  }

  /** Resolves with whether the condition held. */
  async #call(changes: readonly Change[], compare: Init<api.Compare>[]): Promise<boolean> {
    const hasPut = changes.some(({ value }) => value !== undefined);
    if (hasPut && changes.length === 1 && compare.length === 0) {
      const { header } = await this.#side.call(kv.put, changes[0]!);
      this.#revision = Math.max(this.#revision, header.revision);
      this.#unseen?.add(header.revision);
      return true;
    }
    const success = changes.map((change) =>
      change.value === undefined ? { requestDeleteRange: change } : { requestPut: change },
    );
    const { header, responses, succeeded } = await this.#side.call(kv.txn, { compare, success });
    this.#revision = Math.max(this.#revision, header.revision);
    // A transaction that changes nothing reports the revision of another write.
    if (hasPut || responses.some((response) => response.responseDeleteRange?.deleted))
      this.#unseen?.add(header.revision);
    return succeeded;
  }

  /** Watches the destination, for `disturbed`. To be called before the first write. */
  async watch(): Promise<void> {
    const prevKv = this.#options.settings.skipsLeased;
    const next = await this.#side.watch({ startRevision: this.#revision + 1, prevKv });
    const unseen = (this.#unseen = new Set<number>());
    this.#side.inBackground(async () => {
      await this.#untilDisturbed(next, unseen);
      this.#unseen = undefined;
      this.#disturb();
    });
  }

  async #untilDisturbed(next: NextResponse, unseen: Set<number>): Promise<void> {
    let ownRevision = 0;
    for (let response; (response = await next()).compactRevision === 0; ) {
      // The event of a write may come before its answer.
      const isKnown = response.events.every((event) => unseen.has(event.kv.modRevision));
      if (!isKnown) await Promise.allSettled(this.#underWay);
      for (const event of response.events) {
        const revision = event.kv.modRevision;
        if (revision === ownRevision) continue;
        if (unseen.delete(revision)) ownRevision = revision;
        else if (effectOf(event, this.#options.settings) !== "none") return;
      }
    }
  }
}

function conditionOf({ changes, after }: UnansweredWrite): Init<api.Compare>[] {
  const [target, result] = [api.COMPARE_TARGET.MOD, api.COMPARE_RESULT.LESS];
  return changes.map(({ key }) => ({ key, target, result, modRevision: after + 1 }));
}

function isOverLimit(error: unknown): boolean {
  return error instanceof Refusal && (isTooLarge(error.status) || error.status.is("tooManyOps"));
}
