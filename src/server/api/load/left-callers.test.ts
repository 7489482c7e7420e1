import assert from "node:assert/strict";
import { textToBytes } from "../../../common/base/index.ts";
import { RPC } from "../../../wire/proto/index.ts";
import { clusterTest } from "../../../../test/reliability/sim/scripted/cluster.ts";

clusterTest(
  "writes whose callers left during an election are not proposed after it",
  async (cluster) => {
    const { follower, servers, sleep, until } = cluster;
    await cluster.setPolicy("limited", { prefix: "limited/", maxKeys: 10 });
    for (const server of servers) server.drops = () => true;
    await until(() => !follower.member.hasLeader);
    const put = (key: string) => follower.open(RPC.KV.Put, { key: textToBytes(key) });
    const leaving = [put("free/left"), put("limited/left")];
    const staying = put("free/stayed");
    await sleep(1000);
    for (const call of leaving) call.cancel();
    await sleep(100);
    for (const server of servers) server.drops = () => false;
    await staying.over;
    assert.deepEqual(
      [(await follower.list("free/")).length, await follower.list("limited/")],
      [1, []],
    );
  },
);
