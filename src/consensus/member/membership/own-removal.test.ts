import assert from "node:assert/strict";
import { type Cluster, testWith } from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Server } from "../../../../test/reliability/sim/scripted/server.ts";
import { RPC } from "../../../wire/proto/index.ts";
import { MESSAGE_TYPE, type Message } from "../../raft/index.ts";
import { decodeMark, markOf } from "../history/marks.ts";

/** Removes the leader. Once these voters have that entry, they hear nothing of it for `cutMs`. */
async function removeLeader(cluster: Cluster, voters: Server[], cutMs: number): Promise<void> {
  const { leader, network, isolate, sleep, until } = cluster;
  // A removal is refused until the members have been connected for five seconds.
  await sleep(6000);
  const { lastIndex } = leader.member.raftStatus();
  network.conditions = { ...network.conditions, delayMs: [5, 5] };
  const removing = leader.call(RPC.Cluster.MemberRemove, { ID: leader.id });
  await until(() => voters.every(({ member }) => member.raftStatus().lastIndex > lastIndex));
  for (const { name } of voters) network.cut(leader.name, name);
  await sleep(cutMs);
  for (const { name } of voters) network.mend(leader.name, name);
  await removing;
  // A real process would end here.
  await until(() => leader.isRemoved);
  isolate(leader);
}

const SLOW_TICKS = ["--heartbeat-interval=2000", "--election-timeout=10000"];

for (const [what, { size, cutMs, flags }] of Object.entries({
  "one of two, cut off briefly": { size: 2, cutMs: 50, flags: [] },
  "one of two, cut off for most of a second": { size: 2, cutMs: 700, flags: [] },
  "one of two, with rare heartbeats": { size: 2, cutMs: 50, flags: SLOW_TICKS },
  "two of four, while a third is away": { size: 4, cutMs: 50, flags: [] },
})) {
  const claim = `voters that miss the commit of their leader's removal go on: ${what}`;
  testWith({ size, flags })(claim, async (cluster) => {
    const voters = cluster.followers.slice(0, size / 2);
    cluster.followers.slice(size / 2).forEach(cluster.isolate);
    await removeLeader(cluster, voters, cutMs);
    for (const voter of voters) {
      await voter.put("afterwards");
      assert.equal(voter.member.state.members.list().length, size - 1);
    }
  });
}

testWith({ size: 2 })("a repeated commit has the mark of the removal's entry", async (cluster) => {
  const { follower } = cluster;
  const appends: Message[] = [];
  follower.drops = (message) => {
    if (message.type === MESSAGE_TYPE.app) appends.push(message);
    return false;
  };
  await removeLeader(cluster, [follower], 50);
  const removal = appends.flatMap(({ entries }) => entries).at(-1)!;
  assert.deepEqual(decodeMark(appends.at(-1)!.context), markOf(removal));
});
