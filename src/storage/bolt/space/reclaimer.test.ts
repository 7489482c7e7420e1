import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../common/base/index.ts";
import { finish } from "../testkit.ts";
import { filled, PAGES_MAX, Store } from "./testkit.ts";

const twoInFive = (number: number): boolean => number % 5 < 2;

/** A file of about 6 MB. */
function filledWith(
  bytesOf: (number: number) => number,
  options: { misses?: boolean } = {},
): Store {
  const store = new Store(options);
  for (let number = 0, total = 0; total < 6e6; number++) {
    const bytes = bytesOf(number);
    store.put(number, bytes);
    total += bytes;
    if (store.db.pendingBytes > 500_000) store.commit();
  }
  store.commit();
  return store;
}

const random = new Prng(3);
const VALUES: Readonly<Record<string, (number: number) => number>> = {
  "small values": () => 300,
  "values of a little more than a page": () => 4100,
  "values of four and a half pages": () => 18_000,
  "values of all sizes": () => Math.floor(20 * 5000 ** (random.below(1000) / 1000)),
  "long values that do not fit into the gaps": (number) => (twoInFive(number) ? 30_000 : 100_000),
};

for (const [name, bytesOf] of Object.entries(VALUES)) {
  for (const misses of [false, true]) {
    const where = misses ? ", when pages must be fetched first" : "";
    test(`a defragmentation frees what it has promised, within the file: ${name}${where}`, () => {
      const store = filledWith(bytesOf, { misses });
      store.thin(twoInFive);
      const [before, promised] = [store.db.sizeInPages, store.db.inUseBytes / 4096];
      store.peakPages = 0;
      store.defragment();
      const after = store.db.sizeInPages;
      assert.ok(after < 1.12 * store.contentPages, `${after} pages for ${store.contentPages}`);
      assert.ok(Math.abs(after / promised - 1) < 0.06, `${after} pages, ${promised} promised`);
      assert.ok(store.db.inUseBytes > 0.95 * after * 4096, "little more is promised");
      assert.ok(store.peakPages <= 1.05 * before, `it grew from ${before} to ${store.peakPages}`);
      store.verify();
    });
  }
}

test("a file without free pages grows by a few pages only while it is repacked", () => {
  const store = filled(20_000, 300);
  store.thin(twoInFive);
  for (let number = 20_000; store.db.freePages > 4; number++) {
    store.put(number, 300);
    store.commit();
  }
  const before = store.db.sizeInPages;
  store.peakPages = 0;
  store.defragment();
  assert.ok(store.peakPages <= before + 8, `it grew from ${before} to ${store.peakPages}`);
  assert.ok(store.db.sizeInPages < 0.65 * before);
});

test("a file that is opened again knows what a defragmentation would free", () => {
  const store = filled(10_000, 300);
  store.thin(twoInFive);
  const reopened = store.file.open();
  finish(store.file, reopened.recoverFreePages());
  assert.equal(reopened.inUseBytes, store.db.inUseBytes);
  assert.ok(reopened.inUseBytes < 0.65 * reopened.sizeInPages * 4096);
});

test("keys that are appended one by one leave nothing to repack", () => {
  const store = new Store();
  for (let number = 0; number < 2000; number++) {
    store.put(number, 950);
    store.commit();
  }
  assert.ok(store.db.sizeInPages < 1.1 * store.contentPages);
  assert.ok(store.defragment() < 20);
});

test("much gain is repacked in the background, by commits that write little", () => {
  const store = filled(20_000, 300);
  store.thin(twoInFive);
  const written = store.shrink();
  assert.ok(store.db.sizeInPages < 1.25 * store.contentPages, `${store.db.sizeInPages} pages`);
  assert.ok(Math.max(...written) <= PAGES_MAX + 20, `${Math.max(...written)} pages in a commit`);
  store.verify();
});

test("little gain is repacked in the background only when space is short", () => {
  const store = filled(20_000, 300);
  store.thin((number) => number % 6 === 0);
  const before = store.db.sizeInPages;
  assert.equal(store.db.canShrink("ample"), false);
  store.shrink(undefined, "short");
  assert.ok(store.usedPages < 0.87 * before, `${store.usedPages} of ${before} pages`);
  assert.equal(store.db.canShrink("short"), false);
});

test("a nearly full file is repacked for a gain of a few hundredths", () => {
  const store = filled(6000, 1000);
  store.thin((number) => number % 20 === 0);
  const before = store.usedPages;
  assert.deepEqual([store.db.canRepack("short"), store.db.canRepack("tight")], [false, true]);
  store.shrink(undefined, "tight");
  assert.ok(store.usedPages < 0.97 * before, `${store.usedPages} of ${before} pages`);
  store.verify();
});

test("a steady store is not rewritten again and again, even when space is short", () => {
  const store = filled(20_000, 300);
  const prng = new Prng(9);
  const numbers = [...store.content.keys()];
  let written = 0;
  // Each round replaces a hundredth of the records, and changes about 190 leaves for that.
  for (let round = 0, next = 20_000; round < 40; round++) {
    const doomed = new Set<number>();
    for (let i = 0; i < 200; i++) {
      const at = prng.below(numbers.length);
      doomed.add(numbers[at]!);
      store.put((numbers[at] = next++), 300);
    }
    store.thin((number) => doomed.has(number));
    for (const pages of store.shrink(undefined, "short")) written += pages;
  }
  assert.ok(written < 40 * 190, `${written} pages are written`);
  assert.deepEqual(store.shrink(undefined, "short"), []);
});

test("nothing is repacked while a commit is pinned, and a defragmentation goes on afterwards", () => {
  const store = filled(20_000, 300);
  store.thin(twoInFive);
  const before = store.db.sizeInPages;
  const pin = store.db.pin();
  assert.deepEqual(store.shrink(), []);
  store.db.defragment();
  assert.deepEqual(store.shrink(), []);
  assert.ok(store.db.isDefragmenting);
  pin.release();
  store.shrink();
  assert.ok(store.db.sizeInPages < 0.65 * before);
});

test("a defragmentation ends although clients append faster than it repacks", () => {
  const store = filled(300, 4100);
  store.thin(twoInFive);
  let next = 300;
  store.defragment(() => {
    for (let i = 0; i < 70; i++) store.put(next++, 4100);
  });
  store.commit();
  store.verify();
});
