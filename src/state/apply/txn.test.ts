import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesToKey, textToBytes } from "../../common/base/index.ts";
import { toEnd } from "../../common/base/testkit.ts";
import type { PutRequest, RequestOp } from "../../wire/proto/index.ts";
import { Db } from "../../storage/bolt/index.ts";
import { Store } from "../../storage/mvcc/index.ts";
import { Lessor } from "../lease/index.ts";
import { Bench } from "./testkit.ts";
import { Transaction } from "./txn.ts";
import { TxnReply } from "./txn-reply.ts";

const NO_BYTES = new Uint8Array(0);

function newState() {
  const db = Db.create({ pageSize: 4096, source: { read: () => undefined } });
  const store = new Store({ key: db.bucket("key"), meta: db.bucket("meta") });
  toEnd(store.restore(() => {}));
  const lessor = new Lessor({ bucket: db.bucket("lease"), ttlSecondsMin: 2 });
  return { store, lessor, transaction: new Transaction(store, lessor) };
}

const put = (name: string, lease: bigint): RequestOp => {
  const flags = { prevKv: false, ignoreValue: false, ignoreLease: false };
  const request: PutRequest = { key: textToBytes(name), value: NO_BYTES, lease, ...flags };
  return { kind: "put", put: request };
};

/**
 * Deletes everything from a key on: the only range that may contain a key that the same txn puts.
 */
const removeFrom = (name: string): RequestOp => ({
  kind: "delete",
  delete: { key: textToBytes(name), rangeEnd: Uint8Array.of(0), prevKv: false },
});

const cases: readonly [claim: string, ops: RequestOp[], one: string[], two: string[]][] = [
  ["a key leaves its lease when it is deleted", [removeFrom("a")], [], []],
  [
    "a key that is put again after it was deleted joins the lease of that put",
    [removeFrom("a"), put("a", 2n)],
    [],
    ["a"],
  ],
  [
    "a key that is deleted after it was put has no lease left",
    [put("a", 2n), removeFrom("a")],
    [],
    [],
  ],
  ["a key that is put again without a lease has none", [removeFrom("a"), put("a", 0n)], [], []],
];

for (const [claim, success, one, two] of cases) {
  test(claim, () => {
    const { store, lessor, transaction } = newState();
    for (const id of [1n, 2n]) lessor.grant(id, 60, 0);
    const run = (ops: RequestOp[]) => {
      const plan = toEnd(transaction.plan({ compare: [], success: ops, failure: [] }));
      assert.equal(toEnd(transaction.check(plan)), undefined);
      const txn = store.begin();
      toEnd(transaction.execute(plan, txn, new TxnReply(0)));
      txn.end();
    };
    run([put("a", 1n), put("b", 1n)]);
    run(success);
    const keysOf = (id: bigint) => [...lessor.get(id)!.keys].map(String).sort();
    const names = (keys: string[]) => keys.map((key) => bytesToKey(textToBytes(key)));
    assert.deepEqual([keysOf(1n), keysOf(2n)], [names(one), names(two)]);
  });
}

test("the changes of a revision are not kept until the next one", () => {
  const told: { readonly length: number }[] = [];
  const bench = new Bench(0, (changes) => {
    assert.equal(changes.length, 1);
    told.push(changes);
  });
  bench.put("a");
  assert.equal(told[0]!.length, 0);
});
