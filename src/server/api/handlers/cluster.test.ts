import assert from "node:assert/strict";
import { textToBytes as bytes } from "../../../common/base/index.ts";
import { fail, RPC } from "../../../wire/proto/index.ts";
import { serverTest, clusterTest } from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Server } from "../../../../test/reliability/sim/scripted/server.ts";
import { URLS_BYTES_MAX } from "./cluster.ts";

const { MemberAdd, MemberList, MemberPromote, MemberRemove, MemberUpdate } = RPC.Cluster;
/** A member counts as connected after five seconds. */
const SETTLE_MS = 5100;
const peerURLs = ["http://new:2380"];

serverTest("a learner is added with sorted URLs, updated and removed", async ({ leader }) => {
  const added = await leader.call(MemberAdd, {
    peerURLs: ["http://b:1", " http://a:1"],
    isLearner: true,
  });
  const { ID } = added.member!;
  const learner = {
    ID,
    name: "",
    peerURLs: ["http://a:1", "http://b:1"],
    clientURLs: [],
    isLearner: true,
  };
  assert.deepEqual([added.member, added.members.find((one) => one.ID === ID)], [learner, learner]);
  const updated = await leader.call(MemberUpdate, { ID, peerURLs });
  assert.deepEqual(
    updated.members.find((one) => one.ID === ID),
    { ...learner, peerURLs },
  );
  assert.equal(await leader.outcome(MemberPromote, { ID }), "learnerNotReady");
  const removed = await leader.call(MemberRemove, { ID });
  assert.deepEqual(removed.members, [
    {
      ID: leader.id,
      name: "s1",
      peerURLs: ["http://s1:2380"],
      clientURLs: ["http://localhost:2379"],
      isLearner: false,
    },
  ]);
  assert.deepEqual(await leader.call(MemberList, {}), removed);
  assert.deepEqual([added.header!.revision, removed.header!.revision], [0, 0]);
  assert.equal(await leader.outcome(MemberRemove, { ID }), "memberNotFound");
  assert.ok(leader.inbox.isRemoved(ID));
});

serverTest(
  "URLs that are missing, malformed, too long or in use are refused",
  async ({ leader }) => {
    const tooLong = Array<string>(URLS_BYTES_MAX / 8).fill("http://a:1");
    for (const [urls, outcome] of [
      [[], "memberBadUrls"],
      [["http://a:1", "b"], "memberBadUrls"],
      [tooLong, "memberBadUrls"],
      [["http://s1:2380"], "peerUrlExist"],
    ] as const) {
      assert.equal(await leader.outcome(MemberAdd, { peerURLs: urls }), outcome);
    }
    assert.equal(
      await leader.outcome(MemberUpdate, { ID: leader.id, peerURLs: tooLong }),
      "memberBadUrls",
    );
  },
);

clusterTest(
  "a change that could cost the quorum is refused",
  async ({ leader, followers, isolate, sleep }) => {
    const [lost, healthy] = followers as [Server, Server];
    assert.equal(await leader.outcome(MemberAdd, { peerURLs }), "unhealthy");
    isolate(lost);
    await sleep(SETTLE_MS);
    assert.deepEqual((await leader.call(RPC.Insight.Peers, {})).connected, [healthy.id]);
    assert.equal(await leader.outcome(MemberRemove, { ID: healthy.id }), "unhealthy");
    assert.equal(await leader.outcome(MemberRemove, { ID: lost.id }), "ok");
  },
);

clusterTest(
  "a learner serves clients once root has promoted it, through any member",
  async ({ leader, follower, join, enableAuth, sleep }) => {
    await sleep(SETTLE_MS);
    const learner = await join();
    const key = bytes("a");
    assert.equal((await learner.call(RPC.Maintenance.Status, {})).isLearner, true);
    assert.equal(await learner.outcome(RPC.KV.Range, { key, serializable: true }), "ok");
    assert.equal(await learner.outcome(RPC.KV.Put, { key }), "notSupportedForLearner");
    assert.equal(
      await leader.outcome(RPC.Maintenance.MoveLeader, { targetID: learner.id }),
      "badLeaderTransferee",
    );
    await enableAuth();
    const logIn = (name: string) => leader.call(RPC.Auth.Authenticate, { name, password: name });
    const refused = await leader.inbox.promote(learner.id, (await logIn("guest")).token);
    assert.deepEqual(refused, { kind: "refused", failure: fail("permissionDenied") });
    const { token } = await logIn("root");
    const promote = (ID: bigint) => follower.outcome(MemberPromote, { ID }, { token });
    assert.deepEqual(
      [await promote(learner.id), await promote(learner.id), await promote(1n)],
      ["ok", "memberNotLearner", "memberNotFound"],
    );
    await sleep(100);
    await learner.put("a");
    assert.equal(leader.member.metrics.promotions, 1);
  },
);

clusterTest(
  "a leader that is removed stops, and the others go on",
  async ({ leader, follower, servers, sleep }) => {
    await sleep(SETTLE_MS);
    await follower.call(MemberRemove, { ID: leader.id });
    await sleep(900);
    assert.ok(follower.member.hasLeader && follower.member.leader !== leader.id);
    await follower.put("a");
    await sleep(200);
    assert.deepEqual(
      servers.filter(({ isRemoved }) => isRemoved).map(({ id }) => id),
      [leader.id],
    );
  },
);
