import assert from "node:assert/strict";
import { type Cluster, testWith } from "../../../../test/reliability/sim/scripted/cluster.ts";
import { MESSAGE_TYPE } from "../../raft/index.ts";

/** Ends the leader, and resolves to the milliseconds until another one has committed an entry. */
async function replaceLeader(cluster: Cluster, roundTripMs: number): Promise<number> {
  const { leader, followers, network, clock } = cluster;
  await cluster.sleep(1000);
  const delayMs = [roundTripMs / 2, roundTripMs / 2] as const;
  network.conditions = { ...network.conditions, delayMs, lateOneIn: 1e9 };
  const begun = clock.now;
  cluster.isolate(leader);
  for (const { inbox } of followers) inbox.reportGone(leader.id);
  await cluster.until(() => followers.some(({ member }) => member.leadership.isEstablished));
  return clock.now - begun;
}

for (const size of [3, 5]) {
  for (const ms of [150, 300]) {
    testWith({ size })(
      `${size} voters ${ms} ms apart elect in three round trips`,
      async (cluster) => {
        assert.ok((await replaceLeader(cluster, ms)) < 3 * ms + 20);
      },
    );
  }
}

for (const [ms, msMax] of [
  [1, 70],
  [300, 1500],
] as const) {
  testWith({ size: 5 })(`a rival ${ms} ms away that cannot win blocks nobody`, async (cluster) => {
    const first = cluster.followers.reduce((a, b) => (a.id < b.id ? a : b));
    first.drops = ({ type }) => type === MESSAGE_TYPE.preVoteResp;
    assert.ok((await replaceLeader(cluster, ms)) < msMax);
  });
}
