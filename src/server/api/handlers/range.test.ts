import assert from "node:assert/strict";
import { textToBytes } from "../../../common/base/index.ts";
import { RPC } from "../../../wire/proto/index.ts";
import { OPERATION } from "../../../consensus/member/index.ts";
import { clusterTest, serverTest } from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Server } from "../../../../test/reliability/sim/scripted/server.ts";

const key = textToBytes("k");

function countsOf(server: Server, metric: "ranges" | "requests"): Record<string, number> {
  const all = [...server.member.metrics[metric].entries()];
  const ranges = all.filter(({ operation }) => operation === OPERATION.range);
  return Object.fromEntries(ranges.map((it) => [it.isOk ? "ok" : "failed", it.histogram.count]));
}

serverTest("a range is measured with its outcome", async ({ leader }) => {
  for (const revision of [0, 1, 2]) await leader.outcome(RPC.KV.Range, { key, revision });
  assert.deepEqual(countsOf(leader, "ranges"), { ok: 2, failed: 1 });
  assert.deepEqual(countsOf(leader, "requests"), { ok: 2, failed: 1 });
});

clusterTest("a range without a quorum is a failed request", async ({ follower, isolate }) => {
  isolate(follower);
  await follower.outcome(RPC.KV.Range, { key });
  assert.deepEqual(countsOf(follower, "ranges"), {});
  assert.deepEqual(countsOf(follower, "requests"), { failed: 1 });
});
