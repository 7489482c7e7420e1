import assert from "node:assert/strict";
import { type Cluster, testWith } from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Server } from "../../../../test/reliability/sim/scripted/server.ts";
import { RPC } from "../../../wire/proto/index.ts";
import { ENTRY_TYPE, MESSAGE_TYPE } from "../../raft/index.ts";

/** A removal is refused until the members have been connected for five seconds. */
const CONNECTED_MS = 6000;
const ETCDCTL_TIMEOUT_MS = 5000;
const SLOW_TICKS = ["--heartbeat-interval=2000", "--election-timeout=10000"];

/**
 * Removes the leader through `asked`, and checks the answer and that the `voters` go on. Resolves
 * to whether a new term had begun by the time of the answer.
 */
async function removeLeader(
  cluster: Cluster,
  asked: Server,
  voters = cluster.followers,
): Promise<boolean> {
  const { leader, followers, clock } = cluster;
  const { term } = leader.member.raftStatus();
  const begun = clock.now;
  const { members } = await asked.call(RPC.Cluster.MemberRemove, { ID: leader.id });
  const hasHandedOver = asked.member.state.appliedTerm > term;
  assert.ok(clock.now - begun < ETCDCTL_TIMEOUT_MS);
  assert.deepEqual(new Set(members.map(({ ID }) => ID)), new Set(followers.map(({ id }) => id)));
  for (const voter of voters) {
    await cluster.until(() => voter.member.state.members.isRemoved(leader.id));
    await voter.put("afterwards");
  }
  return hasHandedOver;
}

for (const asked of ["leader", "follower"] as const) {
  for (const size of [2, 3, 5]) {
    for (const oneWayMs of [1, 150]) {
      const claim = `a leader of ${size} hands over before a ${asked} removes it, ${oneWayMs} ms away`;
      testWith({ size })(claim, async (cluster) => {
        const { network, sleep } = cluster;
        await sleep(CONNECTED_MS);
        network.conditions = {
          ...network.conditions,
          delayMs: [oneWayMs, oneWayMs],
          lateOneIn: 1e9,
        };
        const writing = cluster.leader.put("meanwhile");
        assert.ok(await removeLeader(cluster, cluster[asked]));
        await writing;
      });
    }
  }

  for (const flags of [[], SLOW_TICKS]) {
    const claim = `a ${asked} removes a leader that nobody takes over from ${flags.join(" ")}`;
    testWith({ size: 3, flags })(claim.trim(), async (cluster) => {
      await cluster.sleep(CONNECTED_MS);
      for (const one of cluster.followers) one.drops = (m) => m.type === MESSAGE_TYPE.timeoutNow;
      assert.ok(!(await removeLeader(cluster, cluster[asked])));
    });
  }

  testWith({ size: 3 })(`a ${asked} tries a second successor`, async (cluster) => {
    await cluster.sleep(CONNECTED_MS);
    let unwilling: bigint | undefined;
    for (const one of cluster.followers) {
      one.drops = ({ type, to }) => type === MESSAGE_TYPE.timeoutNow && to === (unwilling ??= to);
    }
    assert.ok(await removeLeader(cluster, cluster[asked]));
  });
}

for (const size of [2, 4]) {
  testWith({ size })(
    `half of ${size} voters need no last word of a removed leader`,
    async (cluster) => {
      const { leader, followers } = cluster;
      const voters = followers.slice(0, size / 2);
      followers.slice(size / 2).forEach(cluster.isolate);
      await cluster.sleep(CONNECTED_MS);
      const { lastIndex } = leader.member.raftStatus();
      for (const one of voters) one.drops = (m) => m.from === leader.id && m.commit > lastIndex;
      assert.ok(await removeLeader(cluster, leader, voters));
    },
  );
}

testWith({ size: 3 })("a removal that the new leader ignores is repeated", async (cluster) => {
  await cluster.sleep(CONNECTED_MS);
  let count = 0;
  for (const one of cluster.followers) {
    one.drops = ({ type, entries }) =>
      type === MESSAGE_TYPE.prop && entries[0]!.type !== ENTRY_TYPE.normal && ++count === 1;
  }
  assert.ok(await removeLeader(cluster, cluster.leader));
});

testWith({ size: 3 })("a member that misses its own removal still answers", async (cluster) => {
  const { leader, follower, sleep, until } = cluster;
  await sleep(CONNECTED_MS);
  leader.drops = ({ type }) => type === MESSAGE_TYPE.app;
  const removing = removeLeader(cluster, leader);
  await until(() => follower.inbox.isRemoved(leader.id));
  leader.inbox.reportRemoved();
  await removing;
});

testWith({ size: 3 })("a slow removal does not displace the next change", async (cluster) => {
  const { leader, follower, network, sleep } = cluster;
  await sleep(CONNECTED_MS);
  // The third member takes over, so the removal needs two round trips.
  follower.role = "follower";
  network.conditions = { ...network.conditions, delayMs: [150, 150], lateOneIn: 1e9 };
  await follower.call(RPC.Cluster.MemberRemove, { ID: leader.id });
  await follower.call(RPC.Cluster.MemberAdd, { peerURLs: ["http://new:2380"], isLearner: true });
});

testWith({ size: 3 })("a removal that a stalled disk refuses moves no lead", async (cluster) => {
  const { leader, follower, sleep } = cluster;
  follower.diskMs = () => 60_000;
  await leader.put("stalls");
  await sleep(9000);
  assert.equal(await follower.outcome(RPC.Cluster.MemberRemove, { ID: leader.id }), "diskStalled");
  assert.ok(leader.member.leadership.isOwn);
});

testWith({ size: 3 })("without a quorum, a removal times out as any request", async (cluster) => {
  const { leader, follower, clock, sleep } = cluster;
  cluster.isolate(follower);
  await sleep(9000);
  const begun = clock.now;
  assert.notEqual(await follower.outcome(RPC.Cluster.MemberRemove, { ID: leader.id }), "ok");
  assert.ok(clock.now - begun < 7200);
});

for (const slow of ["its own", "the other follower's"]) {
  testWith({ size: 3 })(
    `a follower's hand-over does not wait for ${slow} disk`,
    async (cluster) => {
      const { leader, followers, clock, sleep } = cluster;
      await sleep(CONNECTED_MS);
      followers[slow === "its own" ? 0 : 1]!.diskMs = () => 800;
      const begun = clock.now;
      await followers[0]!.call(RPC.Cluster.MemberRemove, { ID: leader.id });
      assert.ok(clock.now - begun < 200, `${clock.now - begun} ms`);
    },
  );
}

for (const slow of [1, 2, 3]) {
  testWith({ size: 5 })(
    `a follower just behind the quorum takes the lead, and not the slow follower ${slow}`,
    async ({ leader, followers, clock, sleep }) => {
      await sleep(CONNECTED_MS);
      followers[0]!.diskMs = () => 5;
      followers[slow]!.diskMs = () => 2000;
      const begun = clock.now;
      await followers[0]!.call(RPC.Cluster.MemberRemove, { ID: leader.id });
      assert.ok(clock.now - begun < 200, `${clock.now - begun} ms`);
    },
  );
}

/** Members by number, with the leader as 0. */
const SLOW_DISKS = [
  { size: 2, slow: [0] },
  { size: 2, slow: [1] },
  { size: 3, slow: [0] },
  { size: 3, slow: [1] },
  { size: 3, slow: [1, 2] },
  { size: 3, slow: [0, 1, 2] },
  { size: 4, slow: [0], away: 3 },
];

for (const { size, slow, away } of SLOW_DISKS) {
  for (const writeMs of [250, 800, 2200]) {
    for (const asked of [0, 1]) {
      const claim = `member ${asked} of ${size} removes the leader in time if ${slow} write in ${writeMs} ms`;
      testWith({ size })(claim, async (cluster) => {
        const { leader, followers, clock, sleep } = cluster;
        const all = [leader, ...followers];
        if (away !== undefined) cluster.isolate(all[away]!);
        await sleep(CONNECTED_MS);
        for (const at of slow) all[at]!.diskMs = () => writeMs;
        const begun = clock.now;
        await all[asked]!.call(RPC.Cluster.MemberRemove, { ID: leader.id });
        assert.ok(clock.now - begun < ETCDCTL_TIMEOUT_MS, `${clock.now - begun} ms`);
        await cluster.until(() => followers.some(({ member }) => member.leadership.isOwn));
      });
    }
  }
}

testWith({ size: 3 })(
  "a removal counts among the writes that a stop waits for",
  async (cluster) => {
    const { leader, follower, servers, sleep } = cluster;
    await sleep(CONNECTED_MS);
    for (const one of servers) one.diskMs = () => 1000;
    const removing = leader.call(RPC.Cluster.MemberRemove, { ID: follower.id });
    await sleep(500);
    assert.ok(leader.member.hasPendingWrites);
    await removing;
    assert.ok(!leader.member.hasPendingWrites);
  },
);
