import assert from "node:assert/strict";
import { test } from "node:test";
import { EMPTY_BYTES, Prng, textToBytes } from "../../common/base/index.ts";
import type { Store } from "./store.ts";
import { TestFile } from "./testkit.ts";

type Change = readonly [key: string, value?: string, lease?: bigint];

function apply(file: TestFile, store: Store, [key, value, lease = 0n]: Change): void {
  const txn = store.begin();
  if (value === undefined) file.run(txn.deleteRange(textToBytes(key), EMPTY_BYTES));
  else txn.put(textToBytes(key), textToBytes(value), lease);
  txn.end();
}

const newFile = (): TestFile => new TestFile({ prng: new Prng(1), missEvery: 0 });

function digestAfter(...changes: readonly Change[]): number {
  const file = newFile();
  const store = file.openStore();
  for (const change of changes) apply(file, store, change);
  return store.digest;
}

test("the digest tells keys, values, leases and revisions apart", () => {
  const digests = [
    digestAfter(),
    digestAfter(["a", "1"]),
    digestAfter(["b", "1"]),
    digestAfter(["a", "2"]),
    digestAfter(["a", "1", 7n]),
    digestAfter(["a", "1"], ["a", "1"]),
    digestAfter(["a", "1"], ["b", "2"]),
    digestAfter(["a", "2"], ["b", "1"]),
  ];
  assert.equal(new Set(digests).size, digests.length);
  assert.equal(digestAfter(["a", "1"], ["a"]), digestAfter());
});

test("compactions and restarts do not change the digest", () => {
  const prng = new Prng(2);
  const [plainFile, file] = [newFile(), newFile()];
  const plain = plainFile.openStore();
  let store = file.openStore();
  for (let step = 0; step < 3000; step++) {
    const key = `k${prng.below(40)}`;
    const change: Change = prng.oneIn(3) ? [key] : [key, "v".repeat(prng.below(3000))];
    apply(plainFile, plain, change);
    apply(file, store, change);
    if (prng.oneIn(50)) store.compact(store.currentRevision);
    if (store.compactionsPending > 0 && prng.oneIn(10)) file.run(store.runCompaction());
    if (prng.oneIn(50)) {
      file.commit();
      file.reopen();
      store = file.openStore();
    }
    assert.equal(store.digest, plain.digest, `step ${step}`);
  }
});
