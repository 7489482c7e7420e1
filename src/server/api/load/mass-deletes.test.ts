import assert from "node:assert/strict";
import { textToBytes as bytes } from "../../../common/base/index.ts";
import { RPC } from "../../../wire/proto/index.ts";
import { testWith } from "../../../../test/reliability/sim/scripted/cluster.ts";

const keyOf = (i: number): Uint8Array => bytes(`${10_000 + i}`);
const first = (count: number) => ({
  requestDeleteRange: { key: keyOf(0), rangeEnd: keyOf(count) },
});

testWith({ flags: ["--max-txn-ops=5000"] })(
  "a delete of more than 4,096 keys must fit into memory",
  async ({ leader }) => {
    await leader.call(RPC.KV.Txn, {
      success: Array.from({ length: 5000 }, (_, i) => ({ requestPut: { key: keyOf(i) } })),
    });
    // A deleted key needs a tombstone and three copies of itself.
    const keyBytes = 160 + 3 * leader.member.state.store.meanKeyBytes;
    for (const [failure, memoryBytes, outcome] of [
      [[first(4096)], 1000, "ok"],
      [[first(4097)], 4097 * keyBytes - 1, "deleteTooLarge"],
      [[first(4097)], 4097 * keyBytes, "ok"],
      [[first(3000), { requestTxn: { success: [first(3000)] } }], 1000, "deleteTooLarge"],
      [[{ requestTxn: { success: [first(3000)], failure: [first(3000)] } }], 1000, "ok"],
      [[first(5000), first(5000)], 5000 * keyBytes, "ok"],
    ] as const) {
      leader.memory.leave(memoryBytes);
      assert.equal(await leader.outcome(RPC.KV.Txn, { failure }), outcome);
    }
  },
);
