import assert from "node:assert/strict";
import { textToBytes as bytes } from "../../../common/base/index.ts";
import { RPC } from "../../../wire/proto/index.ts";
import { serverTest } from "../../../../test/reliability/sim/scripted/cluster.ts";
import { OPERATION, type OperationTimes } from "./metrics.ts";

serverTest("each request is counted once, by its kind and its success", async ({ leader }) => {
  const key = bytes("a");
  for (const lease of [0n, 0n, 9n]) await leader.outcome(RPC.KV.Put, { key, lease });
  for (const revision of [0, 0, 9]) {
    await leader.outcome(RPC.KV.Range, { key, revision });
    await leader.outcome(RPC.KV.Txn, { success: [{ requestRange: { key, revision } }] });
  }
  const { applied, requests, ranges } = leader.member.metrics;
  const counted: [OperationTimes, number][] = [
    [applied, OPERATION.put],
    [ranges, OPERATION.range],
    [requests, OPERATION.put],
    [requests, OPERATION.range],
    [requests, OPERATION.readonlyTxn],
  ];
  for (const [times, operation] of counted) {
    const rows = [...times.entries()].filter((row) => row.operation === operation);
    assert.deepEqual(
      rows.map(({ isOk, histogram }) => [isOk, histogram.count, histogram.sum < 0.005]),
      [
        [true, 2, true],
        [false, 1, true],
      ],
    );
  }
});
