/** Stories for the branches of leases that random faults rarely or never reach. */
import assert from "node:assert/strict";
import { fail, MESSAGE_TYPE, RPC } from "../../../../src/wire/proto/index.ts";
import { message } from "../../../../src/consensus/raft/index.ts";
import { type Cluster, clusterTest, serverTest } from "./cluster.ts";

const { LeaseGrant } = RPC.Lease;
const ID = 1n;

/** Lets a lease with a key expire, while the followers get heartbeats but no entries. */
async function holdRevoke({ leader, followers, sleep, until }: Cluster): Promise<void> {
  await leader.call(LeaseGrant, { ID, TTL: 2 });
  await leader.put("k", "v", ID);
  await sleep(100);
  for (const one of followers) one.drops = ({ type }) => type === MESSAGE_TYPE.app;
  await until(() => leader.member.pendingProposals > 0);
}

clusterTest(
  "the renewal of an expired lease is refused once its keys are gone",
  async (cluster) => {
    const { leader, servers, sleep } = cluster;
    await holdRevoke(cluster);
    assert.equal(leader.member.renewals.renewAtOnce(ID), undefined);
    const answers = servers.map(async (one) => [
      await one.member.renewals.renew(ID),
      await one.list(),
    ]);
    await sleep(500);
    for (const one of servers) one.drops = () => false;
    for (const answer of await Promise.all(answers)) assert.deepEqual(answer, [0, []]);
  },
);

clusterTest(
  "a lease whose revoke is never committed is neither renewed nor gone",
  async (cluster) => {
    await holdRevoke(cluster);
    const answers = cluster.servers.map(({ member }) => member.renewals.renew(ID));
    for (const answer of await Promise.all(answers)) assert.notEqual(typeof answer, "number");
  },
);

clusterTest(
  "a revoke that its leader could not append does not reach the next",
  async (cluster) => {
    const { leader, follower, sleep, until } = cluster;
    await leader.call(LeaseGrant, { ID, TTL: 2 });
    await leader.put("k", "v", ID);
    await sleep(1900);
    // A leader appends nothing while it hands over.
    follower.drops = ({ type }) => type === MESSAGE_TYPE.timeoutNow;
    const moved = leader.member.moveLeader(follower.id);
    await until(() => leader.member.pendingProposals > 0);
    const { term } = leader.member.raftStatus();
    follower.drops = () => false;
    follower.inbox.receive(
      message({ type: MESSAGE_TYPE.timeoutNow, from: leader.id, to: follower.id, term }),
    );
    await moved;
    assert.equal(await follower.member.renewals.renew(ID), 2);
    await sleep(1900);
    assert.deepEqual(await leader.list(), ["k=v"]);
    assert.equal(leader.logged("failed to revoke lease")[0]?.["error"], fail("notLeader").message);
  },
);

clusterTest("a leader that no quorum confirms tells a peer nothing of a lease", async (cluster) => {
  const { leader } = cluster;
  await leader.call(LeaseGrant, { ID, TTL: 60 });
  // The answers to its appends keep it the leader, but confirm no read index.
  leader.drops = ({ type }) => type === MESSAGE_TYPE.heartbeatResp;
  const { inbox } = leader;
  const replies = [inbox.renewLease(ID), inbox.timeToLive({ lease: ID, keys: false })];
  for (let count = 0; count < 16; count++) {
    await leader.put("k");
    await cluster.sleep(500);
  }
  for (const reply of replies) assert.equal((await reply).kind, "unreached");
});

serverTest("thousands of leases outlast a restart, and none ends early", async (cluster) => {
  const { leader, sleep, until } = cluster;
  // More than a slice takes, and than a new leader lets expire within a second.
  const [batches, length] = [11, 1000];
  for (let batch = 0; batch < batches; batch++) {
    await Promise.all(Array.from({ length }, () => leader.call(LeaseGrant, { TTL: 5 })));
  }
  await leader.stop();
  await leader.start();
  await sleep(5000);
  const { lessor } = leader.member.state;
  assert.equal(lessor.size, batches * length);
  await until(() => lessor.size === 0);
});

serverTest(
  "more keys than a slice takes end with their lease in one revision",
  async ({ leader }) => {
    await leader.call(LeaseGrant, { ID, TTL: 60 });
    const puts = Array.from({ length: 5001 }, (_, i) => leader.put(`k${i}`, "", ID));
    const revision = Math.max(...(await Promise.all(puts)));
    const { header } = await leader.call(RPC.Lease.LeaseRevoke, { ID });
    assert.deepEqual([header!.revision, await leader.list()], [revision + 1, []]);
    assert.equal(leader.member.state.lessor.attachedCount, 0);
  },
);

clusterTest(
  "a leader that is deposed during the call tells a lease's true time",
  async (cluster) => {
    const { leader, followers, network, sleep, until } = cluster;
    await leader.call(LeaseGrant, { ID, TTL: 10 });
    cluster.isolate(leader);
    const asked = leader.call(RPC.Lease.LeaseTimeToLive, { ID });
    for (const { inbox } of followers) inbox.reportGone(leader.id);
    await until(() => followers.some(({ member }) => member.leadership.isEstablished));
    await sleep(4000);
    network.mendAll();
    const { TTL } = await asked;
    const later = await followers[0]!.call(RPC.Lease.LeaseTimeToLive, { ID });
    assert.ok(TTL <= later.TTL + 1, `told ${TTL} s of ${later.TTL}`);
  },
);
