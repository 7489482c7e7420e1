import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesToText, EMPTY_BYTES, Prng, SLICE, textToBytes } from "../../common/base/index.ts";
import { decodeKeyValue } from "./records/key-value.ts";
import { PAGE_WORK, type Place } from "./past-changes.ts";
import type { Store } from "./store.ts";
import { ModelStore, TestFile } from "./testkit.ts";

const NEWEST: Place = { main: Number.MAX_SAFE_INTEGER, sub: 0 };
const USUAL = { work: { ...PAGE_WORK }, slice: SLICE.nanoseconds };

function restoreBounds(): void {
  Object.assign(PAGE_WORK, USUAL.work);
  SLICE.nanoseconds = USUAL.slice;
}

/** A store and its model, with random writes. */
class Fixture {
  readonly file: TestFile;
  readonly store: Store;
  readonly model = new ModelStore();
  readonly #prng: Prng;

  constructor(prng: Prng, missEvery: number) {
    this.#prng = prng;
    this.file = new TestFile({ prng, missEvery });
    this.store = this.file.openStore();
  }

  /** One revision. It may change a key several times, as nested transactions do. */
  write(): void {
    const { file, model } = this;
    const txn = this.store.begin();
    const main = this.store.currentRevision + 1;
    for (let left = 1 + this.#prng.below(3); left > 0; left--) {
      const key = `${"abc"[this.#prng.below(3)]}${this.#prng.below(6)}`;
      const sub = txn.changes.length;
      if (this.#prng.oneIn(5)) {
        file.run(txn.deleteRange(textToBytes(key), textToBytes(`${key[0]}9`)));
        model.delete(main, sub, key, `${key[0]}9`);
      } else {
        const value = `${main}`.repeat(this.#prng.below(100));
        file.call(() => txn.put(textToBytes(key), textToBytes(value), 0n));
        model.put(main, sub, key, value, 0n);
      }
    }
    txn.end();
    if (this.#prng.oneIn(10)) file.commit();
  }

  /** All pages. `between` runs after each slice. */
  pages(key: string, end: string, minRevision: number, between?: () => void): string[][] {
    const range = { key: textToBytes(key), rangeEnd: textToBytes(end), minRevision };
    const pages: string[][] = [];
    let before: Place | undefined = { main: this.store.currentRevision + 1, sub: 0 };
    while (before !== undefined) {
      const page: string[] = [];
      const limit = 1 + this.#prng.below(30);
      const slices = this.store.changes({ ...range, before }, ({ main, sub, isDelete, record }) => {
        const pair = decodeKeyValue(record);
        if (page.length === limit) return false;
        page.push([main, sub, bytesToText(pair.key), isDelete, bytesToText(pair.value)].join());
        return true;
      });
      before = this.file.run(slices, between);
      pages.push(page);
    }
    return pages;
  }

  expected(key: string, end: string, minRevision: number): string[] {
    const { compactedRevision } = this.store;
    const kept = new Set(this.model.kept(compactedRevision, { tombstones: false }));
    return this.model.records
      .filter((one) => one.main >= minRevision && (one.main > compactedRevision || kept.has(one)))
      .filter((one) => (end === "" ? one.key === key : one.key >= key && one.key < end))
      .map((one) => [one.main, one.sub, one.key, one.isTombstone, one.value].join())
      .toReversed();
  }
}

for (const [way, keys] of [
  ["merged from the index", 1000],
  ["read backwards", 0],
] as const) {
  test(`changes ${way} are the model's, while writes and a compaction go on`, (t) => {
    t.after(restoreBounds);
    for (let seed = 1; seed <= 12; seed++) {
      const prng = new Prng(seed);
      Object.assign(PAGE_WORK, { keys, nanoseconds: 1 + prng.below(200_000) });
      SLICE.nanoseconds = 1 + prng.below(30_000);
      const fixture = new Fixture(prng, 8);
      const { file, store } = fixture;
      for (let i = 0; i < 80; i++) fixture.write();
      const isCompacted = seed % 3 > 0;
      if (isCompacted) file.call(() => store.compact(2 + prng.below(store.currentRevision - 1)));
      const compaction = isCompacted ? store.runCompaction() : undefined;
      const between = () => {
        const yielded = compaction?.next().value;
        if (yielded instanceof Error) file.load(yielded);
        if (prng.oneIn(40)) fixture.write();
      };
      for (const [key, end] of [
        ["b", "c"],
        ["a1", ""],
        ["a", "z"],
        ["x", ""],
      ] as const) {
        const minRevision = prng.oneIn(2) ? 0 : prng.below(80);
        const expected = fixture.expected(key, end, minRevision);
        const found = fixture.pages(key, end, minRevision, between).flat();
        assert.deepEqual(found, expected, `seed ${seed}, ${key}`);
      }
    }
  });
}

test("the work for a quiet range does not grow with the changes of other keys", (t) => {
  t.after(restoreBounds);
  const fixture = new Fixture(new Prng(1), 0);
  const put = (key: string) => {
    const txn = fixture.store.begin();
    txn.put(textToBytes(key), EMPTY_BYTES, 0n);
    txn.end();
  };
  for (const key of ["quiet/1", "quiet/2"]) put(key);
  for (let i = 0; i < 5000; i++) put(`busy/${i}`);
  const query = { key: textToBytes("quiet/"), rangeEnd: textToBytes("quiet0"), minRevision: 0 };
  const firstPage = () => fixture.store.changes({ ...query, before: NEWEST }, () => true);
  assert.deepEqual(firstPage().next(), { done: true, value: undefined });

  // With too many keys to merge, a page ends after its share of the records.
  Object.assign(PAGE_WORK, { keys: 1, nanoseconds: 1_000_000 });
  const rest = fixture.file.run(firstPage());
  assert.ok(rest !== undefined && rest.main > 4000 && rest.main < 4100, `${rest?.main}`);
});
