import assert from "node:assert/strict";
import { test } from "node:test";
import { MESSAGE_TYPE, type Message, RPC } from "../../../wire/proto/index.ts";
import type { Status } from "../../raft/index.ts";
import { type Cluster, clusterTest } from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Server } from "../../../../test/reliability/sim/scripted/server.ts";
import { isQuorumWith } from "./pair-quorum.ts";

const USUAL = {
  asker: 2n,
  role: "leader",
  commitTerm: 4,
  incoming: [1n, 2n, 3n],
  outgoing: [] as bigint[],
};

/** Asks member 1, which is in term 4. */
function isPair(changes: Partial<typeof USUAL>): boolean {
  const { asker, role, commitTerm, ...voters } = { ...USUAL, ...changes };
  const status = { id: 1n, term: 4, commit: 9, softState: { role }, configuration: { voters } };
  return isQuorumWith(asker, status as unknown as Status, { term: () => commitTerm });
}

test("only a leader with a commit in its term and another of up to three voters are a quorum", () => {
  assert.ok(isPair({}) && isPair({ incoming: [1n, 2n] }));
  const others = {
    "four voters": { incoming: [1n, 2n, 3n, 4n] },
    "a learner or a removed member": { asker: 4n },
    "the leader's own request, forwarded back": { asker: 1n },
    "a removed leader": { incoming: [2n, 3n] },
    "a joint configuration": { outgoing: [1n, 4n, 5n] },
    "no commit in this term": { commitTerm: 3 },
    "no leader any more": { role: "follower" },
  };
  for (const [what, changes] of Object.entries(others)) assert.ok(!isPair(changes), what);
});

/** Whether a read ends while the leader gets no answers to heartbeats. */
async function readsAtOnce({ leader, sleep }: Cluster, reader: Server): Promise<boolean> {
  await sleep(200);
  leader.drops = ({ type }) => type === MESSAGE_TYPE.heartbeatResp;
  const read = reader.member.caughtUp();
  const isAtOnce = await Promise.race([read.then(() => true), sleep(100).then(() => false)]);
  leader.drops = () => false;
  assert.equal(await read, undefined);
  return isAtOnce;
}

clusterTest("the need for heartbeats follows the changes of the members", async (cluster) => {
  const { leader, follower, sleep } = cluster;
  assert.equal(await readsAtOnce(cluster, leader), false);
  await sleep(6000);
  const fourth = await cluster.join();
  const both = async () => [
    await readsAtOnce(cluster, follower),
    await readsAtOnce(cluster, fourth),
  ];
  assert.deepEqual(await both(), [true, false]);
  await leader.call(RPC.Cluster.MemberPromote, { ID: fourth.id });
  assert.deepEqual(await both(), [false, false]);
  await sleep(6000);
  await leader.call(RPC.Cluster.MemberRemove, { ID: cluster.followers[1]!.id });
  assert.deepEqual(await both(), [true, true]);
});

clusterTest("a follower's read after a write waits for no heartbeat", async (cluster) => {
  const { leader, follower, clock } = cluster;
  await cluster.sleep(200);
  const { term } = leader.member.raftStatus();
  const until = clock.now + 500;
  follower.drops = ({ type }) => type === MESSAGE_TYPE.heartbeat && clock.now < until;
  await leader.put("a", "1");
  assert.deepEqual(await follower.list(), ["a=1"]);
  assert.ok(clock.now < until && follower.member.raftStatus().term === term);
});

clusterTest(
  "a deposed leader does not stop a follower that has committed more",
  async (cluster) => {
    const { leader: old, sleep, until } = cluster;
    const [next, follower] = cluster.followers as [Server, Server];
    await sleep(200);
    old.drops = () => true;
    old.open(RPC.Maintenance.MoveLeader, { targetID: next.id });
    await until(() => next.member.leadership.isEstablished);
    await follower.put("a", "1");

    const requests: Message[] = [];
    next.drops = (m) => m.type === MESSAGE_TYPE.readIndex && requests.push(m) === 1;
    const read = follower.list();
    await until(() => requests.length > 0);
    assert.ok(old.member.leadership.isEstablished);
    old.drops = ({ type }) => type !== MESSAGE_TYPE.readIndex;
    old.inbox.receive({ ...requests[0]!, to: old.id });
    assert.deepEqual(await read, ["a=1"]);
  },
);
