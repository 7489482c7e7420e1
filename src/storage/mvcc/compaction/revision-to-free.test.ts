import assert from "node:assert/strict";
import { test } from "node:test";
import { EMPTY_BYTES, Prng, textToBytes } from "../../../common/base/index.ts";
import { storedBytes } from "../records/records-size.ts";
import type { Store } from "../store.ts";
import { TestFile } from "../testkit.ts";

const newFile = (): TestFile => new TestFile({ prng: new Prng(1), missEvery: 0 });

function put(store: Store, key: string, bytes: number): void {
  const txn = store.begin();
  txn.put(textToBytes(key), new Uint8Array(bytes), 0n);
  txn.end();
}

/** The records of the file that are not current pairs. */
function scannedHistoryBytes(store: Store): number {
  const current = new Map<string, number>();
  let total = 0;
  for (const scan = store.scan(0); scan.next();) {
    const bytes = storedBytes(scan.keyValue.length);
    current.set(scan.key.join(), scan.tombstone ? 0 : bytes);
    total += bytes;
  }
  return [...current.values()].reduce((rest, bytes) => rest - bytes, total);
}

test("the size of the history is exact through deletes, compactions and restarts", () => {
  const [prng, file] = [new Prng(2), newFile()];
  let store = file.openStore();
  for (let step = 0; step < 1500; step++) {
    const key = `k${prng.below(20)}`;
    if (prng.oneIn(3)) {
      const txn = store.begin();
      file.run(txn.deleteRange(textToBytes(key), EMPTY_BYTES));
      txn.end();
    } else put(store, key, prng.below(500));
    if (prng.oneIn(30)) store.compact(store.currentRevision - prng.below(5));
    if (store.compactionsPending > 0 && prng.oneIn(10)) file.run(store.runCompaction());
    if (prng.oneIn(50)) {
      file.commit();
      file.reopen();
      store = file.openStore();
    }
    assert.equal(store.historyBytes, scannedHistoryBytes(store), `step ${step}`);
  }
});

test("a compaction to the revision frees what was asked for, however the bytes are spread", () => {
  const file = newFile();
  const store = file.openStore();
  for (let i = 0; i < 20_000; i++) put(store, `new ${i}`, 1);
  assert.equal(file.run(store.revisionToFree(1)), undefined, "new keys are no history");
  for (let i = 0; i <= 30; i++) put(store, "large", 10_000);
  const revision = file.run(store.revisionToFree(100_000))!;
  assert.equal(revision, store.currentRevision - 20);
  assert.equal(file.run(store.revisionToFree(100_000, revision - 3)), revision - 3);
  assert.equal(file.run(store.revisionToFree(100_000, 20_000)), undefined);
  store.compact(revision);
  assert.equal(file.run(store.revisionToFree(1)), undefined, "a compaction is pending");
  assert.equal(file.run(store.runCompaction()).deleted, 10);
  assert.equal(file.run(store.revisionToFree(Infinity)), store.currentRevision);
});

test("the search for a revision ends when a compaction is scheduled meanwhile", () => {
  const file = newFile();
  const store = file.openStore();
  for (let i = 0; i < 50_000; i++) put(store, "a", 1);
  const search = store.revisionToFree(Infinity);
  assert.equal(search.next().done, false);
  store.compact(10);
  assert.deepEqual(search.next(), { done: true, value: undefined });
});
