import {
  anyTextToBytes,
  bytesToAnyText,
  bytesToKey,
  SerialQueue,
} from "../../common/base/index.ts";
import { sleep } from "../../common/timers/index.ts";
import { api, CODE, type Init, type KeyRange } from "../../wire/proto/index.ts";
import {
  type CallContext,
  type Client,
  Deadline,
  isForbidden,
  kv,
  pagesOf,
  type Read,
  StatusError,
} from "../core/index.ts";
import { RangeFollower } from "./range-follower.ts";
import { covers, rangeOfSelection, type Selection } from "./selection.ts";

/** The values may be large files, and a page that takes too long would be asked for without end. */
const PAGING = { pageSize: 500, firstPageSize: 8, pageBytes: 1024 * 1024 };
/** The timeout of one read. */
const READ_MS = 5_000;
/** In a copy of several prefixes, the pause after they were read again for a change. */
const READ_PAUSE_MS = 100;

/** The part of a request for the name and revision of the key that was written last. */
export const NEWEST_KEY: Init<api.RangeRequest> = {
  keysOnly: true,
  limit: 1,
  sortTarget: api.SORT_TARGET.MOD,
  sortOrder: api.SORT_ORDER.DESCEND,
};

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
 * Names further selections to copy, given the pairs of the fixed ones. A further selection is read
 * at the same revision as those pairs, and is read and watched only while it is named.
 */
export type FurtherKeys = (under: (selection: Selection) => CopiedPair[]) => readonly Further[];

/** With `isOptional`, one refusal ends all attempts to read it, so that they fill no audit log. */
export type Further = Selection & { readonly isOptional?: boolean };

/** The pairs of one selection, by their `key`. */
type Pairs = Map<string, CopiedPair>;

/** The pairs that events have replaced, by their `key`; undefined for a key that they have added. */
type Replaced = Map<string, CopiedPair | undefined>;

/** Finds the selection that covers another. */
type Finder = (selection: Selection) => Selection | undefined;

/** The state of one pass over all selections. */
interface Listing {
  /** 0 until the first answer has chosen it. */
  revision: number;
  /** The earlier pairs that may be kept if they have not changed. */
  readonly earlier: ReadonlyMap<Selection, Pairs>;
  readonly pairs: Map<Selection, Pairs>;
  readonly refusals: Map<Selection, Error>;
  /** Whether the pass may end with `EventUnderWay`. */
  readonly mayWait: boolean;
}

/** A key has changed, and its watch will bring the value. That event then starts the next pass. */
class EventUnderWay extends Error {}

/**
 * A watched copy of some prefixes and single keys. It always shows the state of one revision. Each
 * prefix has its own watch, and two watches get the parts of one transaction at different times. So
 * with several prefixes, events are not shown at once: a change makes the copy ask about all of
 * them at one revision. Values come from the events if possible, as they may be large files, and
 * are otherwise read again. After a broken stream, the copy reads everything.
 * A prefix that the user may not read fails by itself, and the others are still followed.
 */
export class PrefixCopy {
  /** Rises before each call of `onChange`. What is computed from the copy holds until then. */
  version = 0;
  readonly #client: Client;
  readonly #signal: AbortSignal;
  readonly #onChange: () => void;
  /** The given selections that lie within no other. */
  readonly #fixed: readonly Selection[];
  readonly #furtherKeys: FurtherKeys | undefined;
  /** For the fixed selections, and for the further keys outside them. */
  readonly #followers = new Map<Selection, { restart(): void; stop(): void }>();
  #outerOf: Finder = () => undefined;
  readonly #stale: Set<Selection>;
  #failures = new Map<Selection, Error>();
  /** The prefixes of the optional selections that the user may not read. */
  readonly #givenUp = new Set<string>();
  #pairs = new Map<Selection, Pairs>();
  /** For each single key, the pair in the last event of its present stream. */
  readonly #lastEvents = new WeakMap<Selection, CopiedPair>();
  /** For each prefix with events since the last read. Its pairs have them, but do not show them. */
  readonly #replaced = new Map<Selection, Replaced>();
  /**
   * The selection whose change waits for another key's event. The next pass then does not wait, so
   * steady changes cannot starve the copy.
   */
  #waiting: Selection | undefined;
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
    furtherKeys?: FurtherKeys,
  ) {
    this.#client = client;
    this.#signal = signal;
    this.#onChange = () => {
      this.version++;
      onChange();
    };
    this.#furtherKeys = furtherKeys;
    this.#fixed = outermostOf(all);
    this.#stale = new Set(this.#fixed);
    this.#followOnly(this.#fixed);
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
    const outer = this.#outerOf(selection);
    return outer === undefined || this.#stale.has(outer);
  }

  /** Why the last attempt to read a selection has failed. */
  failureOf(selection: Selection): Error | undefined {
    const outer = this.#outerOf(selection);
    return outer && this.#failures.get(outer);
  }

  /** Whether an optional selection has been refused. */
  hasGivenUp({ prefix }: Selection): boolean {
    return this.#givenUp.has(prefix);
  }

  /** The pairs of a selection, in no order. Later changes do not affect the returned array. */
  under(selection: Selection): CopiedPair[] {
    const outer = this.#outerOf(selection);
    if (outer === undefined) return [];
    return pairsUnder(selection, this.#pairs.get(outer), this.#replaced.get(outer));
  }

  #followOnly(wanted: readonly Selection[]): void {
    this.#outerOf = finderOf(wanted);
    for (const [one, follower] of this.#followers) {
      if (wanted.includes(one)) continue;
      follower.stop();
      this.#followers.delete(one);
    }
    for (const one of wanted) {
      if (this.#followers.has(one)) continue;
      const dropped = new AbortController();
      const follower = this.#followerOf(one, dropped.signal);
      this.#followers.set(one, { restart: () => follower.restart(), stop: () => dropped.abort() });
      void follower.run();
    }
  }

  #followerOf(own: Selection, dropped: AbortSignal): RangeFollower {
    return new RangeFollower(this.#client, rangeOfSelection(own), {
      signal: AbortSignal.any([this.#signal, dropped]),
      limits: () => this.#limits(),
      list: () => {
        // After a new connection, all followers ask at once. One later read serves them all.
        const begun = this.#listsBegun;
        const isListed = (): boolean => this.#listedBy > begun && !this.#failures.has(own);
        return this.#queue.run(async () =>
          isListed() ? this.#listedRevision : this.#list({ own }),
        );
      },
      apply: (events) => {
        if (!this.#appliesEvents && own.isExact)
          this.#lastEvents.set(own, copyOf(events.at(-1)!.kv));
        return this.#queue.run(() => this.#apply(own, events));
      },
      onStale: () => {
        this.#lastEvents.delete(own);
        if (dropped.aborted) return;
        this.#stale.add(own);
        // The pairs do not rely on the stream of a selection that is refused.
        if (!this.#failures.has(own)) this.#streams.abort();
      },
      onError: (error) => {
        // The awaited event may be this follower's, and would then never come. Nobody waits for
        // the event of a selection that is refused.
        if (this.#waiting !== undefined && this.#pairs.has(own))
          this.#followers.get(this.#waiting)?.restart();
        // A member ends a watch when its permission is withdrawn. The other selections go on, and
        // only a new reading makes their revisions valid again.
        if (isForbidden(error) && this.#pairs.has(own) && this.#pairs.size > 1)
          this.#followers.get([...this.#pairs.keys()].find((one) => one !== own)!)?.restart();
        if (this.#failures.get(own)?.message === error.message) return;
        this.#failures.set(own, error);
        this.#onChange();
      },
    });
  }

  get #appliesEvents(): boolean {
    return this.#fixed.length === 1 && this.#furtherKeys === undefined;
  }

  #limits(): CallContext {
    return { signal: this.#signal, deadline: Deadline.in(READ_MS), requireLeader: true };
  }

  /**
   * Brings all selections to one revision. A refusal rejects only if it is that of `own`.
   * `changed` is the selection whose events have caused this pass.
   */
  async #list(why: { readonly own?: Selection; readonly changed?: Selection }): Promise<number> {
    const number = ++this.#listsBegun;
    const { sameHistory } = this;
    const earlier = new Map(sameHistory.aborted ? [] : this.#pairs);
    const mayWait = why.changed !== undefined && this.#waiting === undefined;
    const listing: Listing = {
      revision: 0,
      earlier,
      pairs: new Map(),
      refusals: new Map(),
      mayWait,
    };
    for (const one of this.#fixed) await this.#add(listing, one, why.own);
    const further = this.#furtherOf(listing);
    for (const one of further) await this.#add(listing, one, why.own);
    // The stream may have ended for a restore, after which equal revisions prove nothing.
    if (earlier.size > 0 && sameHistory.aborted) return this.#list(why);
    const { revision, pairs, refusals } = listing;
    [this.#pairs, this.#listedRevision, this.#failures] = [pairs, revision, refusals];
    [this.#listedBy, this.#waiting] = [number, undefined];
    this.#stale.clear();
    this.#replaced.clear();
    for (const one of further)
      if (one.isOptional && refusals.has(one)) this.#givenUp.add(one.prefix);
    this.#followOnly([...this.#fixed, ...further.filter((one) => this.#isWanted(one))]);
    if (pairs.size === 0) this.#streams.abort();
    else if (this.#streams.signal.aborted) this.#streams = new AbortController();
    this.#onChange();
    return revision;
  }

  /** A selection that is followed already keeps its object, by which its pairs and its watch are found. */
  #furtherOf({ pairs }: Listing): Further[] {
    const under = (one: Selection): CopiedPair[] => pairsUnder(one, pairs.get(this.#outerOf(one)!));
    const named = (this.#furtherKeys?.(under) ?? []).filter((one) => this.#isWanted(one));
    const followed = outermostOf(named.map((one) => this.#outerOf(one) ?? one));
    return followed.filter((one) => !this.#fixed.includes(one));
  }

  #isWanted(one: Further): boolean {
    return !(one.isOptional && this.hasGivenUp(one));
  }

  async #add(listing: Listing, one: Selection, own: Selection | undefined): Promise<void> {
    try {
      listing.pairs.set(one, await this.#read(listing, one));
    } catch (error) {
      const isRefused = error instanceof StatusError && error.code === CODE.permissionDenied;
      if (!isRefused || one === own) throw error;
      listing.refusals.set(one, error);
      // etcd's watch outlives the right to read, so its follower would not notice that right's return.
      this.#followers.get(one)?.restart();
    }
  }

  async #read(listing: Listing, one: Selection): Promise<Pairs> {
    const read = async (request: Init<api.RangeRequest>): Promise<api.RangeResponse> => {
      const { revision } = listing;
      const page = await this.#client.call(kv.range, { ...request, revision }, this.#limits());
      listing.revision ||= page.header.revision;
      return page;
    };
    const [range, earlier] = [rangeOfSelection(one), listing.earlier.get(one)];
    if (earlier !== undefined && one.isExact) {
      const [stored] = (await read({ ...range, keysOnly: true })).kvs;
      if (stored === undefined) return new Map();
      const candidates = [...earlier.values(), this.#lastEvents.get(one)];
      const known = candidates.find((it) => it?.modRevision === stored.modRevision);
      if (known !== undefined) return new Map([[known.key, known]]);
      if (listing.mayWait) throw new EventUnderWay();
    } else if (earlier !== undefined && earlier.size > 0) {
      // If the newest key is as new and they are as many, none was written or deleted. The filter
      // does not affect `count`.
      const newest = [...earlier.values()].reduce((most, it) => Math.max(most, it.modRevision), 0);
      const { kvs, count } = await read({ ...range, ...NEWEST_KEY, minModRevision: newest });
      if (kvs[0]?.modRevision === newest && count === earlier.size) return earlier;
      // The prefix that has brought events may go on changing, so nobody waits for its next ones.
      if (listing.mayWait && !this.#replaced.has(one)) throw new EventUnderWay();
      // With the newer keys, the earlier ones have all present keys. If no more, none was deleted.
      const merged = await addPages(
        new Map(earlier),
        { ...range, minModRevision: newest + 1 },
        read,
      );
      if (merged.size === count) return merged;
    }
    return addPages(new Map(), range, read);
  }

  async #apply(own: Selection, events: readonly api.Event[]): Promise<void> {
    if (this.#appliesEvents) {
      applyTo(this.#pairs.get(own)!, events);
      this.#onChange();
    } else if (events.at(-1)!.kv.modRevision > this.#listedRevision) {
      const known = this.#pairs.get(own);
      const news = events.filter((event) => event.kv.modRevision > this.#listedRevision);
      if (known && !own.isExact) applyTo(known, news, this.#replaced.getOrInsert(own, new Map()));
      try {
        await this.#list({ changed: own });
        await sleep(READ_PAUSE_MS, this.#signal);
      } catch (error) {
        if (!(error instanceof EventUnderWay)) throw error;
        this.#waiting = own;
      }
    }
  }
}

async function addPages(
  pairs: Pairs,
  range: KeyRange & Pick<Init<api.RangeRequest>, "minModRevision">,
  read: Read,
): Promise<Pairs> {
  for await (const page of pagesOf(range, PAGING, read))
    for (const it of page.map(copyOf)) pairs.set(it.key, it);
  return pairs;
}

function applyTo(pairs: Pairs, events: readonly api.Event[], replaced?: Replaced): void {
  for (const { type, kv: stored } of events) {
    const pair = copyOf(stored);
    replaced?.getOrInsert(pair.key, pairs.get(pair.key));
    if (type === api.EVENT_TYPE.DELETE) pairs.delete(pair.key);
    else pairs.set(pair.key, pair);
  }
}

/** An agent may follow hundreds of single keys, and looks each of them up for each of its files. */
function finderOf(all: readonly Selection[]): Finder {
  const keys = new Map(all.filter((one) => one.isExact).map((one) => [one.prefix, one]));
  const prefixes = all.filter((one) => !one.isExact);
  return (one) =>
    (one.isExact ? keys.get(one.prefix) : undefined) ?? prefixes.find((it) => covers(it, one));
}

/** The selections that lie within no other. Of equal selections, the first one counts. */
function outermostOf(all: readonly Selection[]): Selection[] {
  const isInner = (one: Selection, at: number): boolean =>
    all.some((it, i) => covers(it, one) && (i < at || !covers(one, it)));
  return all.filter((one, at) => !isInner(one, at));
}

function pairsUnder(
  { prefix, isExact }: Selection,
  pairs: Pairs = new Map(),
  replaced: Replaced = new Map(),
): CopiedPair[] {
  if (isExact) {
    const key = bytesToKey(anyTextToBytes(prefix));
    const pair = (replaced.has(key) ? replaced : pairs).get(key);
    return pair ? [pair] : [];
  }
  const has = (pair: CopiedPair | undefined): pair is CopiedPair => !!pair?.name.startsWith(prefix);
  const kept = [...pairs.values()].filter((pair) => has(pair) && !replaced.has(pair.key));
  return kept.concat([...replaced.values()].filter(has));
}

function copyOf(stored: api.KeyValue): CopiedPair {
  return Object.assign(textPairOf(stored), { modRevision: stored.modRevision });
}
