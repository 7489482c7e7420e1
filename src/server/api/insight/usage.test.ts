import assert from "node:assert/strict";
import { bytesToText } from "../../../common/base/index.ts";
import { RPC } from "../../../wire/proto/index.ts";
import { serverTest } from "../../../../test/reliability/sim/scripted/cluster.ts";

serverTest("a report has the 100 largest folders, and a total of all", async ({ leader }) => {
  await Promise.all(
    Array.from({ length: 102 }, (_, i) => leader.put(`${100 + i}/k`, "x".repeat(i))),
  );
  const { rows, total } = await leader.call(RPC.Insight.Usage, {});
  assert.deepEqual([rows.length, total!.keys], [100, 102]);
  assert.deepEqual(
    [rows[0]!, rows[99]!].map(({ prefix }) => bytesToText(prefix)),
    ["201/", "102/"],
  );
});
