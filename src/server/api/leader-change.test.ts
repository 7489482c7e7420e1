import assert from "node:assert/strict";
import { clusterTest } from "../../../test/reliability/sim/scripted/cluster.ts";
import { RPC } from "../../wire/proto/index.ts";

const REQUIRES_LEADER = { metadata: { hasleader: "true" } };
const REQUEST = { createRequest: { key: Uint8Array.of(1) } };

clusterTest("a watch from a leader that has just ended is taken by a follower", async (cluster) => {
  const { leader, follower, isolate, sleep } = cluster;
  isolate(follower);
  await sleep(10);
  follower.inbox.reportGone(leader.id);
  await sleep(10);
  assert.equal(follower.member.hasLeader, false);
  const watch = follower.open(RPC.Watch.Watch, REQUEST, REQUIRES_LEADER);
  await sleep(1000);
  assert.equal(watch.answers[0]?.created, true);

  // No successor has come.
  assert.equal(await follower.outcome(RPC.Watch.Watch, REQUEST, REQUIRES_LEADER), "noLeader");
  await watch.over;
  assert.equal(watch.outcome, "noLeader");
});
