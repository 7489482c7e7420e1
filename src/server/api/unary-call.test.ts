import assert from "node:assert/strict";
import { textToBytes as bytes } from "../../common/base/index.ts";
import { RPC } from "../../wire/proto/index.ts";
import type { Method } from "../../../test/reliability/sim/scripted/call.ts";
import { clusterTest } from "../../../test/reliability/sim/scripted/cluster.ts";

const { KV } = RPC;
const key = bytes("k");

/** The counts of the request and the response in the log, and the operation of the trace. */
const SLOW: readonly [method: object, request: object, counts: number[], trace?: string][] = [
  [KV.Put, { key }, [1, 0], "put"],
  [KV.Range, { key }, [0, 1], "range"],
  [KV.Range, { key, revision: 99 }, [0, 0], "range"],
  [KV.Txn, { success: [{ requestRange: { key } }] }, [1, 0], "transaction"],
  [KV.Txn, { compare: [{ key }], success: [{ requestPut: { key } }] }, [0, 0], "transaction"],
  [KV.DeleteRange, { key }, [0, 1]],
  [KV.Compact, { revision: 2 }, [-1, -1], "compact"],
  [RPC.Lease.LeaseRevoke, { ID: 1n }, [-1, -1]],
];

clusterTest(
  "a slow call is logged once, with its time and counts, and a quick one never",
  async ({ leader, network, sleep }) => {
    await sleep(1000);
    for (const [method, request] of SLOW.slice(0, 6))
      await leader.outcome(method as Method<object, object>, request);
    assert.deepEqual([...leader.logged("request stats"), ...leader.logged("trace")], []);
    network.conditions = { ...network.conditions, delayMs: [200, 200], lateOneIn: 2 ** 30 };
    for (const [method, request] of SLOW)
      await leader.outcome(method as Method<object, object>, request);
    const counts = leader
      .logged("request stats")
      .map((line) => [line["request count"], line["response count"]]);
    assert.deepEqual(
      counts,
      SLOW.map((row) => row[2]),
    );
    const reads = leader.logged("apply request took too long").map(({ prefix }) => prefix);
    assert.deepEqual(
      [reads, leader.member.metrics.slowApplies],
      [["read-only range ", "read-only range "], 2],
    );
    const traces = leader.logged("trace");
    assert.deepEqual(
      traces.map(({ operation }) => operation),
      SLOW.flatMap((row) => row[3] ?? []),
    );
    for (const { steps, duration } of traces)
      assert.match(
        `${duration} ${steps}`,
        /^(40\d|399)[.\d]*ms '[^']+' {2}\(duration: (40\d|399)[.\d]*ms\)$/,
      );
    const durations = leader.member.requestLog
      .slowRequests()
      .map(({ durationMs }) => Math.round(durationMs / 100));
    assert.deepEqual(
      durations,
      SLOW.map(() => 4),
    );
  },
);
