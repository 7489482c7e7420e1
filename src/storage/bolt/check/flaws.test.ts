import assert from "node:assert/strict";
import { test } from "node:test";
import { concatBytes, Prng, retry } from "../../../common/base/index.ts";
import { withSliceOf } from "../../../common/base/testkit.ts";
import { flawedCopy, hashOf } from "./testkit.ts";
import { MemoryFile } from "../index.ts";
import { checkOf, commitChecked, FlakySource, finish, ImageSource, imageOf } from "../testkit.ts";

const PAGE_BYTES = 1024;
const SEEDS = 40;

function keyOf(number: number, bytes = 8): Uint8Array {
  const key = Buffer.alloc(bytes);
  key.writeUInt32BE(number);
  return key;
}

/**
 * Puts, deletes and repacks at random, and checks each commit. Long keys make deep trees of few
 * keys, and many small buckets give the tree of buckets several leaves.
 */
function changeAtRandom(random: Prng): void {
  const oneOf = <T>(...choices: T[]): T => choices[random.below(choices.length)]!;
  const file = new MemoryFile(PAGE_BYTES);
  const db = file.open();
  const bucket = db.bucket("key", { fillPercent: oneOf(0.5, 0.9) });
  bucket.packing = oneOf("split", "appended", "tight");
  const [keyBytes, valueBytes, others] = [oneOf(17, 150, 300), oneOf(10, 900, 3000), oneOf(0, 8)];
  const isAscending = random.oneIn(2);
  const keys = new Set<number>();
  let next = 0;
  const put = (): void => {
    for (let i = random.below(200); i > 0; i--) {
      const number = isAscending ? next++ : random.below(1e6);
      keys.add(number);
      bucket.put(keyOf(number, keyBytes), new Uint8Array(random.below(valueBytes)));
    }
  };
  const thin = (): void => {
    const [from, keepsOneIn] = [random.below(keys.size + 1), oneOf(2, 10, 1000)];
    const sorted = [...keys].toSorted((a, b) => a - b);
    for (const number of sorted.slice(from, from + random.below(keys.size + 1))) {
      if (random.oneIn(keepsOneIn)) continue;
      assert.ok(keys.delete(number) && bucket.delete(keyOf(number, keyBytes)));
    }
  };
  const resizeOthers = (): void => {
    const value = new Uint8Array(oneOf(0, 150));
    for (let i = 0; i < others; i++) db.bucket(`${i}`).put(keyOf(0), value);
  };
  for (let round = 0; round < 30; round++) {
    for (let i = random.below(3); i >= 0; i--) oneOf(put, thin, thin, resizeOthers)();
    if (random.oneIn(4)) db.defragment();
    if (round > 0) finish(file, db.shrink(64, "short"));
    commitChecked(file, db);
  }
  for (const number of keys) assert.ok(bucket.get(keyOf(number, keyBytes)));
}

test("every commit keeps all that bbolt assumes, whatever is put, deleted and repacked", () => {
  for (let seed = 1; seed <= SEEDS; seed++) changeAtRandom(new Prng(seed));
});

/** A flawed file, with room to grow after its last page. */
function flawedFile(random: Prng): ImageSource {
  const sound = imageOf(PAGE_BYTES, function* (db) {
    for (const keys of [0, 1, 5, 300]) {
      const bucket = db.bucket(`of ${keys}`);
      for (let i = 0; i < keys; i++) bucket.put(keyOf(i), Buffer.alloc(random.below(400), i));
    }
    yield;
  });
  const bytes = [flawedCopy(sound.open(), random), new Uint8Array(200 * PAGE_BYTES)];
  return new ImageSource(concatBytes(bytes), PAGE_BYTES);
}

test("a check names each kind of flaw, and takes none for damage", () => {
  const { problems, flaws } = checkOf(flawedFile(new Prng(1)));
  assert.deepEqual(problems, []);
  assert.deepEqual([...new Set(flaws.map(({ what }) => what))].toSorted(), [
    "a branch with one child",
    "a first key above that in its branch",
    "an empty leaf",
    "an inline page with a number",
  ]);
});

test("a start finds all flaws, also in the leaves that its walk need not read", () => {
  const file = flawedFile(new Prng(1));
  const db = Object.assign(file, { readBriefly: file.read }).open();
  finish(file, db.recoverFreePages(retry(() => hashOf(db))));
  assert.equal(db.flawCount, checkOf(file).flaws.length);
});

test("mending ends all flaws, keeps the content and takes few pages, also after restarts", () => {
  for (let seed = 1; seed <= SEEDS / 2; seed++) {
    const random = new Prng(seed);
    const file = flawedFile(random);
    const source = new FlakySource({ read: (id) => file.read(id).slice() }, 40);
    let db = file.open(source);
    const [hash, { sizeInPages }] = [hashOf(file.open()), db];
    finish(source, db.recoverFreePages());
    while (db.flawCount > 0) {
      withSliceOf(1, () => finish(source, db.mend()));
      file.commit(db, source);
      assert.deepEqual(checkOf(file).problems, []);
      assert.equal(hashOf(file.open()), hash);
      assert.ok(db.sizeInPages <= sizeInPages + 24);
      if (random.oneIn(10)) finish(source, (db = file.open(source)).recoverFreePages());
    }
    assert.deepEqual(checkOf(file).flaws, []);
  }
});

test("a large file without free pages is mended one flaw at a time, for its disk may be full", () => {
  const sound = new MemoryFile(PAGE_BYTES).open();
  sound.bucket("large").put(keyOf(0), new Uint8Array(32 * 1024 * 1024));
  for (let i = 0; i < 100; i++) sound.bucket("small").put(keyOf(i), keyOf(i));
  const file = new ImageSource(flawedCopy(sound, new Prng(1)), PAGE_BYTES);
  const db = file.open();
  finish(file, db.recoverFreePages());
  const { flawCount } = db;
  finish(file, db.mend());
  assert.equal(db.flawCount, flawCount - 1);
});

test("flaws are still mended after other commits, as after the replay of a backup", () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const random = new Prng(seed);
    const file = flawedFile(random);
    const db = file.open();
    finish(file, db.recoverFreePages());
    for (let i = 0; i < 30; i++) {
      const [bucket, from] = [db.bucket("of 300"), random.below(300)];
      if (random.oneIn(2)) bucket.put(keyOf(from, 9), new Uint8Array(300));
      else for (let n = random.below(8); n > 0; n--) bucket.delete(keyOf(from + n));
      if (random.oneIn(4)) file.commit(db);
    }
    const hash = hashOf(db);
    while (db.flawCount > 0) {
      finish(file, db.mend());
      file.commit(db);
    }
    const { problems, flaws } = checkOf(file);
    assert.deepEqual([problems, flaws, hashOf(file.open())], [[], [], hash]);
  }
});
