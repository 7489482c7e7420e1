import assert from "node:assert/strict";
import { test } from "node:test";
import { concatBytes, PageMiss, Prng, textToBytes } from "../../common/base/index.ts";
import { toEnd } from "../../common/base/testkit.ts";
import { SORT_ORDER, SORT_TARGET } from "../../wire/proto/index.ts";
import { hashAll } from "./compaction/file-hash.ts";
import { SlowFile } from "./testkit.ts";

const KEYS = 600;

const ORDERS = {
  "of all keys": {},
  "with a limit": { limit: 200 },
  "in descending order": { limit: 200, sortOrder: SORT_ORDER.descend },
  "by revision": { sortOrder: SORT_ORDER.descend, sortTarget: SORT_TARGET.mod },
  "by value": { sortOrder: SORT_ORDER.ascend, sortTarget: SORT_TARGET.value },
};

for (const [name, order] of Object.entries(ORDERS)) {
  test(`a cold list ${name} asks for many pages at a time, and equals the warm one`, () => {
    const file = new SlowFile({ prng: new Prng(1), missEvery: 0 });
    const store = file.openStore();
    for (let i = 0; i < KEYS; i++) {
      const txn = store.begin();
      txn.put(textToBytes(`k${(i * 371) % KEYS}`), new Uint8Array(900).fill(i), 0n);
      txn.end();
    }
    file.commit();
    const list = (): Uint8Array => {
      const query = { key: textToBytes("k"), rangeEnd: textToBytes("l"), ...order };
      const result = file.run(store.range(query));
      assert.ok(typeof result !== "string");
      return concatBytes(result.kvs.chunks);
    };
    const warm = list();
    file.cool();
    assert.deepEqual(list(), warm);
    assert.ok(file.loads > 0 && file.loads <= 25, `${file.loads} loads`);
  });
}

test("a cold compaction asks for the pages of many records at a time", () => {
  const file = new SlowFile({ prng: new Prng(1), missEvery: 0 });
  const store = file.openStore();
  for (let i = 0; i < KEYS; i++) {
    const txn = store.begin();
    txn.put(textToBytes("k"), new Uint8Array(5000), 0n);
    txn.end();
  }
  file.commit();
  store.compact(store.currentRevision);
  file.cool();
  assert.equal(file.run(store.runCompaction(() => "usual")).deleted, KEYS - 1);
  assert.ok(file.loads > 0 && file.loads <= 30, `${file.loads} loads`);
});

test("the hash of the file keeps its place if a commit is made while it waits for a page", () => {
  const file = new SlowFile({ prng: new Prng(1), missEvery: 0 });
  const put = (key: number) =>
    file.call(() => file.db.bucket("lease").put(Uint8Array.of(key), new Uint8Array(900)));
  for (let key = 0; key < 20; key++) put(key);
  file.commit();
  const expected = toEnd(hashAll(file.db));
  file.cool();
  put(0);
  const hashing = hashAll(file.db);
  assert.ok(hashing.next().value instanceof PageMiss);
  file.commit();
  put(19);
  assert.equal(file.run(hashing), expected);
});

/** A cold file with 3,000 rows of 900 bytes, of which some are deleted but not yet committed. */
function thinned(isDeleted: (row: number) => boolean): SlowFile {
  const file = new SlowFile({ prng: new Prng(1), missEvery: 0 });
  const bucket = file.db.bucket("key", { fillPercent: 1 });
  const keys = Array.from({ length: 3000 }, (_, row) => Uint8Array.of(row >> 8, row));
  for (const key of keys) bucket.put(key, new Uint8Array(900));
  file.commit();
  for (const [row, key] of keys.entries()) if (isDeleted(row)) bucket.delete(key);
  file.cool();
  return file;
}

test("a commit asks for the neighbours of many small leaves at a time", () => {
  const file = thinned((row) => row % 16 < 3);
  file.commit();
  assert.ok(file.loads > 0 && file.loads <= 20, `${file.loads} loads`);
});

test("on a slow disk the file shrinks with a few loads for each commit", () => {
  const file = thinned((row) => row < 2000);
  file.commit();
  const { sizeInPages } = file.db;
  while (file.db.canShrink()) {
    file.cool();
    file.run(file.db.shrink(64));
    assert.ok(file.loads <= 6, `${file.loads} loads`);
    file.commit();
  }
  assert.ok(file.db.sizeInPages < sizeInPages / 2);
});
