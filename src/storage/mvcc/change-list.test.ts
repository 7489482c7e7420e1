import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesToText, Prng, textToBytes } from "../../common/base/index.ts";
import { decodeKeyValue } from "./records/key-value.ts";
import { TestFile } from "./testkit.ts";

test("changes are views of the stored records, which later writes leave intact", () => {
  const file = new TestFile({ prng: new Prng(1), missEvery: 0 });
  const store = file.openStore();
  const key = textToBytes("key");
  const sizes = [0, 60_000, 300_000, 10, 60_000, 60_000, 60_000, 60_000, 10];
  // The second round reuses the memory of the first.
  for (const round of [1, 2]) {
    const values = sizes.map((bytes, i) => Buffer.alloc(bytes, `${round}.${i},`));
    const txn = store.begin();
    for (const [i, value] of values.entries()) {
      txn.put(key, value, 0n);
      assert.ok(txn.changes.keyValue(i).buffer === txn.get(key)!.buffer);
    }
    file.run(txn.deleteRange(key, new Uint8Array(0)));
    const { changes } = txn.end();
    values.forEach((value, i) =>
      assert.ok(value.equals(decodeKeyValue(changes.keyValue(i)).value)),
    );
    assert.equal(bytesToText(changes.key(values.length)), "key");
    const records = Array.from({ length: changes.length }, (_, i) => changes.keyValue(i));
    assert.equal(changes.bytes, Buffer.concat(records).length);
    file.commit();
  }
});
