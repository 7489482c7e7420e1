import { crc32c } from "../../../common/base/index.ts";
import type { api } from "../../../wire/proto/index.ts";
import { kv } from "../../../client/core/index.ts";
import { isTooLarge } from "../../../client/recipes/index.ts";
import { type Change, effectOf, type Settings } from "./changes.ts";
import { Interruption, type NextResponse, Refusal, type Side } from "./side.ts";

/** At this bound the oldest key is forgotten. */
const UNANSWERED_MAX = 100_000;
/** Writes that the destination's watch has yet to show. At this bound the session ends. */
const UNSEEN_MAX = 100_000;

/** The keys of writes that got no answer. Such a write may still be applied, after later ones. */
export class UnansweredKeys {
  /** A collision costs only a needless comparison. */
  readonly #hashes = new Set<number>();

  get isEmpty(): boolean {
    return this.#hashes.size === 0;
  }

  has(key: Uint8Array): boolean {
    return this.#hashes.has(crc32c(0, key));
  }

  add(key: Uint8Array): void {
    this.#hashes.add(crc32c(0, key));
    if (this.#hashes.size > UNANSWERED_MAX) this.#hashes.delete(this.#hashes.keys().next().value!);
  }
}

/** Writes to the destination for one session, and tells its own writes from all others. */
export class Writer {
  /** Resolves when a write that is not of this session may have made the copy wrong. */
  readonly disturbed: Promise<void>;
  readonly #disturb: () => void;
  readonly #side: Side;
  readonly #settings: Settings;
  readonly #unanswered: UnansweredKeys;
  readonly #underWay = new Set<Promise<void>>();
  /** The revisions of own writes that the watch has yet to show. Undefined without a watch. */
  #unseen: Set<number> | undefined;

  constructor(side: Side, settings: Settings, unanswered: UnansweredKeys) {
    this.#side = side;
    this.#settings = settings;
    this.#unanswered = unanswered;
    ({ promise: this.disturbed, resolve: this.#disturb } = Promise.withResolvers<void>());
  }

  /** Writes one transaction, or its halves if it exceeds a limit of the destination. */
  async write(changes: readonly Change[]): Promise<void> {
    if (changes.length === 0) return;
    if ((this.#unseen?.size ?? 0) >= UNSEEN_MAX)
      throw new Interruption("the watch of the destination has fallen behind");
    const sending = this.#send(changes);
    this.#underWay.add(sending);
    try {
      await sending.finally(() => this.#underWay.delete(sending));
    } catch (error) {
      if (!(error instanceof Refusal)) for (const { key } of changes) this.#unanswered.add(key);
      if (!isOverLimit(error) || changes.length === 1) throw error;
      const half = changes.length >> 1;
      await this.write(changes.slice(0, half));
      await this.write(changes.slice(half));
    }
  }

  async #send(changes: readonly Change[]): Promise<void> {
    const hasPut = changes.some(({ value }) => value !== undefined);
    // The largest value that fits into a put does not fit into a transaction.
    if (hasPut && changes.length === 1) {
      const { header } = await this.#side.call(kv.put, changes[0]!);
      this.#unseen?.add(header.revision);
      return;
    }
    const success = changes.map((change) =>
      change.value === undefined ? { requestDeleteRange: change } : { requestPut: change },
    );
    const { header, responses } = await this.#side.call(kv.txn, { success });
    // A transaction that changes nothing reports the revision of another write.
    if (hasPut || responses.some((response) => response.responseDeleteRange?.deleted))
      this.#unseen?.add(header.revision);
  }

  /**
   * Watches the destination after a revision, for `disturbed`. A mirror that prunes owns its range,
   * so all writes count. Another one looks only for the late writes of its earlier sessions.
   */
  async watchAfter(revision: number): Promise<void> {
    const { prunes, skipsLeased } = this.#settings;
    if (!prunes && this.#unanswered.isEmpty) return;
    const next = await this.#side.watch({ startRevision: revision + 1, prevKv: skipsLeased });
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
        else if (this.#matters(event)) return;
      }
    }
  }

  #matters(event: api.Event): boolean {
    if (effectOf(event, this.#settings) === "none") return false;
    return this.#settings.prunes || this.#unanswered.has(event.kv.key);
  }
}

function isOverLimit(error: unknown): boolean {
  return error instanceof Refusal && (isTooLarge(error.status) || error.status.is("tooManyOps"));
}
