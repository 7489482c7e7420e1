import { bytesToAnyText, bytesToKey, SerialQueue } from "../../common/base/index.ts";
import { sleep } from "../../common/timers/index.ts";
import { api, CODE } from "../../wire/proto/index.ts";
import {
  type CallContext,
  type Client,
  Deadline,
  kv,
  pagesOf,
  StatusError,
} from "../core/index.ts";
import { RangeFollower } from "./range-follower.ts";
import { covers, rangeOfSelection, type Selection } from "./selection.ts";

const PAGE_SIZE = 500;
/** The timeout of one read. */
const READ_MS = 5_000;
/** In a copy of several prefixes, the pause after all of them were read again for a change. */
const READ_PAUSE_MS = 100;

/** A key and its value, decoded once for all readers. */
export interface TextPair {
  /** The key with one character for each byte, so that these texts sort as the bytes do. */
  readonly key: string;
  readonly name: string;
  readonly value: string;
}

export function textPairOf({ key, value }: Pick<api.KeyValue, "key" | "value">): TextPair {
  return { key: bytesToKey(key), name: bytesToAnyText(key), value: bytesToAnyText(value) };
}

/** A pair of a `PrefixCopy`. */
export type CopiedPair = TextPair & Pick<api.KeyValue, "modRevision">;

/**
 * A watched copy of some prefixes and single keys. It always shows the state of one revision. Each
 * prefix has its own watch, and two watches get the parts of one transaction at different times. So
 * with several prefixes, events are not applied: a change makes the copy read all prefixes again.
 * A prefix that the user may not read fails by itself, and the others are still followed.
 */
export class PrefixCopy {
  readonly #client: Client;
  readonly #signal: AbortSignal;
  readonly #onChange: () => void;
  /** The selections that lie within no other. */
  readonly #outer: readonly Selection[];
  readonly #followers: ReadonlyMap<Selection, RangeFollower>;
  readonly #stale: Set<Selection>;
  #failures = new Map<Selection, Error>();
  #pairs = new Map<string, CopiedPair>();
  #listedRevision = 0;
  /** How many reads have begun, and which of them has given the pairs. */
  #listsBegun = 0;
  #listedBy = 0;
  #streams = new AbortController();
  /**
   * Runs reads and updates one at a time, so that an older read cannot replace a newer one. Each
   * prefix's follower has at most one task in the queue.
   */
  readonly #queue = new SerialQueue();

  /** Follows the cluster until the signal is aborted. `onChange` is also called after a failure. */
  constructor(
    client: Client,
    all: readonly Selection[],
    signal: AbortSignal,
    onChange: () => void,
  ) {
    [this.#client, this.#signal, this.#onChange] = [client, signal, onChange];
    // Of equal selections, the first one counts.
    const isInner = (one: Selection, at: number): boolean =>
      all.some((it, i) => covers(it, one) && (i < at || !covers(one, it)));
    this.#outer = all.filter((one, at) => !isInner(one, at));
    this.#stale = new Set(this.#outer);
    this.#followers = new Map(this.#outer.map((one) => [one, this.#followerOf(one)]));
    for (const follower of this.#followers.values()) void follower.run();
  }

  /**
   * Aborts when a watch stream ends that the present pairs rely on. The cluster may then have been
   * restored, and use their revisions for other writes.
   */
  get sameHistory(): AbortSignal {
    return this.#streams.signal;
  }

  /** True before the first read of a selection, and while the cluster is unreachable. */
  isStale(selection: Selection): boolean {
    return this.#stale.has(this.#outerOf(selection));
  }

  /** Why the last attempt to read a selection has failed. */
  failureOf(selection: Selection): Error | undefined {
    return this.#failures.get(this.#outerOf(selection));
  }

  /** The pairs of a selection, in no order. Later changes do not affect the returned array. */
  under({ prefix, isExact }: Selection): CopiedPair[] {
    const has = ({ name }: TextPair): boolean =>
      isExact ? name === prefix : name.startsWith(prefix);
    return [...this.#pairs.values()].filter(has);
  }

  #outerOf(selection: Selection): Selection {
    return this.#outer.find((outer) => covers(outer, selection))!;
  }

  #followerOf(own: Selection): RangeFollower {
    return new RangeFollower(this.#client, rangeOfSelection(own), {
      signal: this.#signal,
      limits: () => this.#limits(),
      list: () => {
        // After a new connection, all followers ask at once. One later read serves them all.
        const begun = this.#listsBegun;
        const isListed = (): boolean => this.#listedBy > begun && !this.#failures.has(own);
        return this.#queue.run(async () => (isListed() ? this.#listedRevision : this.#list(own)));
      },
      apply: (events) => this.#queue.run(() => this.#apply(events)),
      onStale: () => {
        this.#stale.add(own);
        // The pairs do not rely on the stream of a selection that is refused.
        if (!this.#failures.has(own)) this.#streams.abort();
      },
      onError: (error) => {
        if (this.#failures.get(own)?.message === error.message) return;
        this.#failures.set(own, error);
        this.#onChange();
      },
    });
  }

  #limits(): CallContext {
    return { signal: this.#signal, deadline: Deadline.in(READ_MS), requireLeader: true };
  }

  /** Reads all selections at one revision. A refusal rejects only if it is that of `own`. */
  async #list(own?: Selection): Promise<number> {
    const pairs = new Map<string, CopiedPair>();
    const refusals = new Map<Selection, Error>();
    const number = ++this.#listsBegun;
    let revision = 0;
    for (const one of this.#outer) {
      const pages = pagesOf(rangeOfSelection(one), { pageSize: PAGE_SIZE }, async (rest) => {
        const page = await this.#client.call(kv.range, { ...rest, revision }, this.#limits());
        revision ||= page.header.revision;
        return page;
      });
      try {
        for await (const page of pages) for (const it of page.map(copyOf)) pairs.set(it.key, it);
      } catch (error) {
        const isRefused = error instanceof StatusError && error.code === CODE.permissionDenied;
        if (!isRefused || one === own) throw error;
        refusals.set(one, error);
        // A watch outlives the right to read, so its follower would not notice that right's return.
        this.#followers.get(one)!.restart();
      }
    }
    [this.#pairs, this.#listedRevision, this.#failures] = [pairs, revision, refusals];
    this.#listedBy = number;
    this.#stale.clear();
    if (refusals.size === this.#outer.length) this.#streams.abort();
    else if (this.#streams.signal.aborted) this.#streams = new AbortController();
    this.#onChange();
    return revision;
  }

  async #apply(events: readonly api.Event[]): Promise<void> {
    if (this.#outer.length === 1) {
      for (const { type, kv: stored } of events) {
        const pair = copyOf(stored);
        if (type === api.EVENT_TYPE.DELETE) this.#pairs.delete(pair.key);
        else this.#pairs.set(pair.key, pair);
      }
      this.#onChange();
    } else if (events.at(-1)!.kv.modRevision > this.#listedRevision) {
      await this.#list();
      await sleep(READ_PAUSE_MS, this.#signal);
    }
  }
}

function copyOf(stored: api.KeyValue): CopiedPair {
  return Object.assign(textPairOf(stored), { modRevision: stored.modRevision });
}
