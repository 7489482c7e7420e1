import { bytesToKey, keyToBytes } from "../../../common/base/index.ts";

const SLASH = 0x2f;
/** A prefix is taken from at most this many bytes at the start of a key. */
const PREFIX_BYTES_MAX = 128;
/**
 * When a table has this many rows, the less busy half of them is merged into one row for all
 * others, called "the rest".
 */
const ROWS_MAX = 512;
/** Rows of a report, not counting the row for the rest. */
const REPORTED_ROWS = 100;

/**
 * The first `depth` segments of a key, with the slash after them: `/a/b/` for `/a/b/c/d` at depth
 * 2. The last segment is a name and no part of a prefix, unless the key has no other segment.
 */
export function prefixOf(key: Uint8Array, depth: number): Uint8Array {
  return key.subarray(0, prefixEnd(key, 0, depth));
}

/** Where the `prefixOf` of the key's bytes from `start` on ends. It makes no view. */
export function prefixEnd(key: Uint8Array, start: number, depth: number): number {
  const length = Math.min(key.length, start + PREFIX_BYTES_MAX);
  let end = length;
  for (let at = start + 1, segments = 0; at < length && segments < depth; at++) {
    if (key[at] !== SLASH) continue;
    end = at + 1;
    segments++;
  }
  return end;
}

type Counters<Name extends string> = Record<Name, number>;

/**
 * Counters for each label, in bounded memory. When a row is evicted, its counts move to the row for
 * all other labels ("the rest"). So the sums are exact, but the row of a label that was evicted and
 * came back shows too little.
 */
export class BusiestRows<Name extends string> {
  readonly #zero: Counters<Name>;
  readonly #weigh: (row: Counters<Name>) => number;
  readonly #rest: Counters<Name>;
  #rows = new Map<string, Counters<Name>>();

  constructor(zero: Counters<Name>, weigh: (row: Counters<Name>) => number) {
    this.#zero = zero;
    this.#weigh = weigh;
    this.#rest = { ...zero };
  }

  /** The counters of a label. Increase them before the next call, which may evict the row. */
  row(label: string): Counters<Name> {
    let row = this.#rows.get(label);
    if (row === undefined) {
      if (this.#rows.size === ROWS_MAX) this.#keepHeaviest(ROWS_MAX / 2);
      row = { ...this.#zero };
      this.#rows.set(label, row);
    }
    return row;
  }

  /** The heaviest rows in descending order, then the rest under an empty label. */
  heaviest(): [string, Counters<Name>][] {
    this.#keepHeaviest(REPORTED_ROWS);
    const rows = [...this.#rows];
    if (this.#weigh(this.#rest) > 0) rows.push(["", this.#rest]);
    return rows;
  }

  #keepHeaviest(count: number): void {
    const rows = [...this.#rows].sort((a, b) => this.#weigh(b[1]) - this.#weigh(a[1]));
    for (const [, row] of rows.splice(count)) {
      for (const name in row) this.#rest[name] += row[name];
    }
    this.#rows = new Map(rows);
  }
}

/** Counters for each prefix. */
export class PrefixTable<Name extends string> extends BusiestRows<Name> {
  readonly #depth: number;

  constructor(depth: number, zero: Counters<Name>, weigh: (row: Counters<Name>) => number) {
    super(zero, weigh);
    this.#depth = depth;
  }

  /** The `row` of a key's prefix. */
  rowOf(key: Uint8Array): Counters<Name> {
    // An empty key means the lowest key. It counts as "\0", since the empty prefix names the rest.
    return this.row(bytesToKey(prefixOf(key, this.#depth)) || "\0");
  }

  /** The heaviest rows in descending order, then the rest under an empty prefix. */
  report(): (Counters<Name> & { prefix: Uint8Array })[] {
    return this.heaviest().map(([prefix, row]) =>
      Object.assign({ prefix: keyToBytes(prefix) }, row),
    );
  }
}
