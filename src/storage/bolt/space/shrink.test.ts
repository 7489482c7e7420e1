import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../common/base/index.ts";
import { finish, pagesInUse } from "../testkit.ts";
import { filled, PAGES_MAX, Store } from "./testkit.ts";

for (const misses of [false, true]) {
  const where = misses ? ", also when pages must be fetched first" : "";
  test(`a file of which most is deleted becomes small by commits that move little${where}`, () => {
    const store = filled(10_000, 500, { misses });
    const before = store.db.sizeInPages;
    store.deleteMost();
    store.commit();
    const written = store.shrink();
    assert.ok(store.db.sizeInPages < before / 5, `${store.db.sizeInPages} of ${before} pages`);
    // An eighth may stay free.
    assert.ok(store.usedPages >= 0.85 * store.db.sizeInPages);
    assert.ok(Math.max(...written) <= PAGES_MAX + 40, `${Math.max(...written)} pages in a commit`);
    store.verify();
  });
}

test("what is deleted at the end of the file is dropped without moving anything", () => {
  const store = filled(10_000, 500);
  store.deleteAll((number) => number > 2000);
  store.commit();
  const written = store.shrink();
  assert.ok(store.db.sizeInPages < 2.3 * store.usedPages);
  assert.ok(written.reduce((sum, pages) => sum + pages, 0) < 2 * store.usedPages);
  store.verify();
});

test("what is freed during a pass of little gain is given back by the next one", () => {
  const store = filled(200, 70_000);
  const before = store.db.sizeInPages;
  store.deleteAll((number) => number < 26);
  store.commit();
  // The pass takes its goal now, as it does after the first batch of a compaction.
  finish(store.source, store.db.shrink(0));
  store.deleteAll((number) => number % 20 !== 0);
  store.commit();
  store.shrink();
  assert.ok(store.db.sizeInPages < before / 5, `${store.db.sizeInPages} of ${before} pages`);
  store.verify();
});

test("a small file, and one with little to give back, are left alone", () => {
  const small = filled(500, 500);
  small.deleteMost();
  small.commit();
  assert.equal(small.db.canShrink(), false);
  const full = filled(10_000, 500);
  full.deleteAll((number) => number < 800);
  full.commit();
  assert.equal(full.db.canShrink(), false);
});

test("defragmenting leaves no more than a few free pages, however little there is to gain", () => {
  for (const keys of [500, 5000]) {
    const store = filled(keys, 500);
    store.deleteAll((number) => number % 10 < 3);
    store.commit();
    store.db.defragment();
    store.shrink();
    assert.equal(store.db.isDefragmenting, false);
    assert.ok(store.db.freePages < 40, `${store.db.freePages} free`);
    store.verify();
  }
});

test("large values move as a whole, and where none can move the work ends", () => {
  const store = new Store();
  for (let number = 0; number < 300; number++) {
    store.put(number, 30_000 + (number % 7) * 4096);
    if (number % 10 === 0) store.commit();
  }
  store.commit();
  const before = store.db.sizeInPages;
  store.deleteAll((number) => number % 2 === 0);
  store.commit();
  store.shrink();
  store.db.defragment();
  store.shrink();
  assert.ok(store.db.sizeInPages < 0.75 * before, `${store.db.sizeInPages} of ${before}`);
  store.verify();
});

test("the file shrinks under writes too, and then is not moved about for ever", () => {
  const store = filled(10_000, 500);
  const before = store.db.sizeInPages;
  store.deleteMost();
  store.commit();
  const random = new Prng(5);
  const written = store.shrink(() => {
    for (let i = 0; i < 20; i++) store.put(random.below(10_000), random.below(900));
  });
  assert.ok(written.length < 300, `${written.length} commits`);
  store.commit();
  assert.ok(store.db.sizeInPages < before / 2);
  store.verify();
});

test("a pin that is held for long does not make the file grow with each commit", () => {
  const store = filled(1000, 500);
  const pin = store.db.pin();
  for (let i = 0; i < 500; i++) {
    store.put(i % 3, 500 + i);
    store.commit();
  }
  const grown = store.db.sizeInPages - pin.sizeInPages;
  assert.ok(grown < 20, `${grown} pages more`);
  store.verify();
});

test("no commit writes a page of any pin, also of one taken while a commit was on its way", () => {
  const store = filled(300, 500);
  const random = new Prng(5);
  const pins: { uses: (page: number) => boolean; release: () => void }[] = [];
  const turnPins = () => {
    if (pins.length > 0 && random.oneIn(8)) pins.splice(random.below(pins.length), 1)[0]!.release();
    if (pins.length === 3 || !random.oneIn(8)) return;
    const { meta, release } = store.db.pin();
    pins.push({ uses: pagesInUse(store.file, meta), release });
  };
  for (let i = 0; i < 1000; i++) {
    store.put(random.below(40), random.below(9000));
    turnPins();
    const commit = finish(store.source, store.db.commit(), turnPins)!;
    turnPins();
    for (const { page, bytes } of commit.pages) {
      for (let at = page; at < page + bytes.length / 4096; at++) {
        assert.ok(!pins.some(({ uses }) => uses(at)), `commit ${i} writes the pinned page ${at}`);
      }
    }
    store.file.write(commit);
    store.db.committed(commit.txid);
  }
  for (const { release } of pins) release();
  assert.equal(store.db.freePages, reopenedFreePages(store), "no page is lost");
  store.verify();
});

function reopenedFreePages({ file }: Store): number {
  const db = file.open();
  finish(file, db.recoverFreePages());
  return db.freePages;
}

test("a pinned commit keeps its pages, and its place in the file, until it is released", () => {
  const store = filled(10_000, 500);
  store.deleteMost();
  store.commit();
  const pin = store.db.pin();
  const image = new Map<number, string>();
  for (let page = 2; page < pin.sizeInPages; page++) {
    const bytes = store.file.read(page);
    if (bytes !== undefined) image.set(page, Buffer.from(bytes).toString("latin1"));
  }
  const used = pin.sizeInPages - store.db.freePages;
  store.shrink();
  assert.ok(store.db.readInPages >= pin.sizeInPages);
  let kept = 0;
  for (const [page, bytes] of image) {
    const now = store.file.read(page);
    if (now !== undefined && Buffer.from(now).toString("latin1") === bytes) kept++;
  }
  assert.ok(kept >= used - 2, `${kept} of ${used} are as they were`);
  pin.release();
  store.shrink();
  assert.ok(store.db.readInPages < pin.sizeInPages / 4);
  store.verify();
});
