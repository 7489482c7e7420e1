/**
 * The changes of a range, newest first, a page at a time. There are two ways to find them. The
 * index has the revisions of each key, so the revisions of the range's keys can be merged without
 * reading the changes of other keys. Where the range has too many keys for that, the records are
 * read backwards.
 */
import { compareBytes, Heap, inSlices, SliceBudget, type Slices } from "../../common/base/index.ts";
import { type Cursor, Lookup } from "../bolt/index.ts";
import { KEY_COST, RECORD_COST, SCAN_COST } from "./costs.ts";
import { NO_SLOT } from "./key-index/key-table.ts";
import { type KeyRange, KeyWalk, keyRange } from "./key-index/key-walk.ts";
import { NO_ROW } from "./key-index/row-slab.ts";
import { KeyValueReader } from "./records/key-value.ts";
import { isTombstone, readMain, readSub, revisionKey, tombstoneKey } from "./records/revision.ts";
import { StoreError } from "./records/errors.ts";
import type { StoreState } from "./store-state.ts";

/**
 * The limits for one page of results: how many keys it merges, and for how long it reads records.
 */
export const PAGE_WORK = { keys: 100_000, nanoseconds: 50_000_000 };

/** The cost of copying a change and of the caller's work on it, in nanoseconds. */
const TAKE_COST = 6000;

/** A place in the history: the change number `sub` of the revision `main`. */
export interface Place {
  readonly main: number;
  readonly sub: number;
}

export interface ChangeQuery {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  readonly minRevision: number;
  /** Only changes before this place count. */
  readonly before: Place;
}

export interface PastChange extends Place {
  readonly isDelete: boolean;
  /** A copy of the encoded pair. That of a deletion has only the key. */
  readonly record: Uint8Array;
}

/** Where changes come from. */
interface Source {
  /**
   * Looks at the next older record, and returns its change; "other" if the query does not want the
   * record, and "end" if none is left. Throws PageMiss, and then has not moved.
   */
  next(): PastChange | "other" | "end";
  /**
   * The place of the record that `next` has just looked at, and the cost of that in nanoseconds.
   */
  readonly place: Place;
  readonly cost: number;
}

/** A query, and the compacted revision when the query began. */
interface Search extends ChangeQuery {
  readonly state: StoreState;
  readonly range: KeyRange;
  readonly compacted: number;
}

/**
 * Calls `take` with the changes of a range, newest first, until `take` returns false or the work
 * limit for one page is reached. Results in the `before` for the next page, or in undefined if no
 * change is left. Of the changes up to the compacted revision, only the puts whose pairs existed at
 * that revision are reported.
 */
export function* pastChanges(
  state: StoreState,
  query: ChangeQuery,
  take: (change: PastChange) => boolean,
): Slices<Place | undefined> {
  const { compactedRevision: compacted, currentRevision } = state;
  const before =
    query.before.main > currentRevision ? { main: currentRevision + 1, sub: 0 } : query.before;
  const search = { ...query, state, range: keyRange(query.key, query.rangeEnd), compacted, before };
  const budget = new SliceBudget();
  const pin = state.pin(compacted);
  try {
    const merge = new KeyMerge(search);
    const source = (yield* merge.gather(budget)) ? merge : new BackwardScan(search);
    return yield* readPage(source, before, take, budget);
  } finally {
    state.unpin(pin);
  }
}

function* readPage(
  source: Source,
  before: Place,
  take: (change: PastChange) => boolean,
  budget: SliceBudget,
): Slices<Place | undefined> {
  let done = before;
  let work = 0;
  /**
   * The current change. It is kept across slices, so that `take` can be retried after a PageMiss.
   */
  let change: ReturnType<Source["next"]> | undefined;
  yield* inSlices(() => {
    while (work < PAGE_WORK.nanoseconds) {
      change ??= source.next();
      if (change === "end" || (change !== "other" && !take(change))) break;
      change = undefined;
      done = source.place;
      work += source.cost;
      budget.spend(source.cost);
      if (budget.isSpent()) return false;
    }
    return true;
  });
  return change === "end" ? undefined : done;
}

type Head = Place & { readonly isDelete: boolean };

/**
 * Merges the revisions of all keys. It remembers revisions, because slots and rows can move between
 * slices.
 */
class KeyMerge implements Source {
  place: Place;
  cost = 0;
  readonly #search: Search;
  readonly #records: Lookup;
  readonly #pair = new KeyValueReader();
  /** The newest change of each key that is still to come. */
  readonly #heads = new Heap<Head>((a, b) => (a.main - b.main || a.sub - b.sub) > 0);
  /** The head to retry, because reading its record missed a page. */
  #taken: Head | undefined;

  constructor(search: Search) {
    this.#search = search;
    this.place = search.before;
    this.#records = new Lookup(search.state.records.tree);
  }

  /**
   * Puts the newest wanted change of each key into the heap. Results in false if the range has more
   * than `PAGE_WORK.keys` keys, deleted ones included; then this merge cannot be used.
   */
  *gather(budget: SliceBudget): Slices<boolean> {
    const { state, range, before } = this.#search;
    if (state.index.countLive(range) > PAGE_WORK.keys) return false;
    const walk = new KeyWalk(state.index, range);
    let keys = 0;
    yield* inSlices(() => {
      for (; walk.slot !== NO_SLOT && ++keys <= PAGE_WORK.keys; walk.advance()) {
        this.#push(walk.slot, before);
        budget.spend(2 * KEY_COST);
        if (!budget.isSpent()) continue;
        walk.advance();
        walk.park();
        return false;
      }
      return true;
    });
    return keys <= PAGE_WORK.keys;
  }

  next(): PastChange | "end" {
    const head = (this.#taken ??= this.#heads.pop());
    if (head === undefined) return "end";
    const { main, sub, isDelete } = head;
    const record = this.#records.get(isDelete ? tombstoneKey(main, sub) : revisionKey(main, sub));
    if (record === undefined) {
      throw new StoreError(`the record of revision ${main}.${sub} is missing`);
    }
    this.#pair.read(record);
    this.#taken = undefined;
    this.place = head;
    this.cost = RECORD_COST + TAKE_COST + record.length;
    this.#push(this.#search.state.index.find(this.#pair.key), head);
    return { main, sub, isDelete, record: this.#search.state.replies.copy(record) };
  }

  #push(slot: number, before: Place): void {
    const { state, minRevision, compacted } = this.#search;
    const { index } = state;
    const row = index.rowBefore(slot, before.main, before.sub);
    if (row === NO_ROW) return;
    const main = index.rows.main(row);
    if (main < minRevision || (main <= compacted && row !== index.rowAt(slot, compacted))) return;
    this.#heads.push({ main, sub: index.rows.sub(row), isDelete: index.rows.isTombstone(row) });
  }
}

/** Reads the records of all keys, from the newest to the oldest. */
class BackwardScan implements Source {
  place: Place;
  cost = 0;
  readonly #search: Search;
  readonly #cursor: Cursor;
  readonly #pair = new KeyValueReader();
  /** The version of the bucket for which the cursor is valid. */
  #placedAt = -1;

  constructor(search: Search) {
    this.#search = search;
    this.place = search.before;
    this.#cursor = search.state.records.cursor({ passing: true });
  }

  next(): PastChange | "other" | "end" {
    if (!this.#move()) return "end";
    const { state, range, minRevision, compacted } = this.#search;
    const { key: recordKey, value: record } = this.#cursor;
    const { main, sub } = (this.place = { main: readMain(recordKey), sub: readSub(recordKey) });
    if (main < minRevision) return "end";
    this.cost = SCAN_COST + record.length;
    this.#pair.read(record);
    const { key } = this.#pair;
    if (compareBytes(key, range.from) < 0) return "other";
    if (range.to !== undefined && compareBytes(key, range.to) >= 0) return "other";
    // Up to the compacted revision, only pairs that existed at that revision are reported. Other
    // records may still be stored, as when a compaction is under way.
    if (main <= compacted && !state.index.isCurrentAt(compacted, key, main, sub)) return "other";
    this.cost += TAKE_COST;
    return { main, sub, isDelete: isTombstone(recordKey), record: state.replies.copy(record) };
  }

  #move(): boolean {
    const { version } = this.#search.state.records.tree;
    if (this.#placedAt !== version) {
      if (!this.#cursor.seek(revisionKey(this.place.main, this.place.sub))) {
        const isThere = this.#cursor.last();
        this.#placedAt = version;
        return isThere;
      }
      this.#placedAt = version;
    }
    return this.#cursor.previous();
  }
}
