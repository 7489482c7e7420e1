/** Stories of what a deposed leader leaves behind, which random faults rarely or never reach. */
import assert from "node:assert/strict";
import { textToBytes } from "../../../../src/common/base/index.ts";
import { MESSAGE_TYPE, type Message, RPC } from "../../../../src/wire/proto/index.ts";
import { type Cluster, clusterTest, testWith } from "./cluster.ts";
import type { Server } from "./server.ts";

const LOST = { key: textToBytes("lost") };

/** A member that misses the entries of `outrun` needs a snapshot. */
const snapshotTest = testWith({
  size: 3,
  flags: ["--snapshot-count=5", "--snapshot-catchup-entries=1"],
});

async function outrun(leader: Server): Promise<void> {
  for (let count = 0; count < 12; count++) await leader.put("kept");
  await leader.time.sleep(500);
}

/** Cuts off the leader, which still appends some puts. Resolves to its successor. */
async function depose(cluster: Cluster, puts: number): Promise<Server> {
  const { leader, followers, isolate, until } = cluster;
  isolate(leader);
  for (let count = 0; count < puts; count++) leader.open(RPC.KV.Put, LOST);
  for (const { inbox } of followers) inbox.reportGone(leader.id);
  const leads = ({ member }: Server): boolean => member.leadership.isEstablished;
  await until(() => followers.some(leads));
  return followers.find(leads)!;
}

snapshotTest(
  "entries beyond a snapshot that replaced them do not return at a start",
  async (cluster) => {
    const { leader: old, network, until } = cluster;
    const successor = await depose(cluster, 50);
    await outrun(successor);
    const { lastIndex } = successor.member.raftStatus();
    assert.ok(old.member.raftStatus().lastIndex > lastIndex);
    network.mendAll();
    await until(() => old.logged("applied snapshot").length > 0);
    old.cutPower();
    cluster.isolate(old);
    const started = old.start();
    await until(() => old.isAlive);
    assert.equal(old.member.raftStatus().lastIndex, lastIndex);
    network.mendAll();
    await started;
    assert.deepEqual(await old.list(), ["kept="]);
  },
);

clusterTest("a write of replaced entries does not count for the new ones", async (cluster) => {
  const { leader: old, followers, network, sleep } = cluster;
  await sleep(500);
  old.diskMs = () => 700;
  const successor = await depose(cluster, 2);
  // From here on, each commit needs the slow disk of the old leader.
  const third = followers.find((one) => one !== successor)!;
  third.drops = ({ type }) => type === MESSAGE_TYPE.app;
  network.mendAll();
  await successor.put("kept");
  for (const one of [old, successor]) one.cutPower();
  old.diskMs = () => 0.1;
  third.drops = () => false;
  await old.start();
  assert.deepEqual(await third.list(), ["kept="]);
});

snapshotTest("no snapshot has entries of a later term than its sender led", async (cluster, t) => {
  const { leader, followers, sleep, until } = cluster;
  const [successor, lagging] = followers as [Server, Server];
  cluster.isolate(lagging);
  await outrun(leader);
  // The snapshot has to wait for the commit after the one that is under way.
  leader.diskMs = (line) => (line.includes("/db") ? 150 : 0.1);
  await leader.put("kept");
  await sleep(110);
  await leader.put("kept");
  const received = t.mock.method(lagging.inbox, "receiveSnapshot");
  cluster.network.mendAll();
  await until(() => leader.member.raftStatus().progress.get(lagging.id)?.state === "snapshot");
  await leader.member.moveLeader(successor.id);
  await sleep(5000);
  const senders = received.mock.calls.map(({ arguments: [{ from }] }) => from);
  assert.deepEqual(senders, [successor.id]);
  assert.deepEqual(await lagging.list(), ["kept="]);
});

for (const terms of [1, 2]) {
  clusterTest(
    `a put that was given up is dropped when the term has grown by ${terms}`,
    async (cluster) => {
      const { leader, follower, until } = cluster;
      const held: Message[] = [];
      leader.drops = (m) => m.type === MESSAGE_TYPE.prop && held.push(m) > 0;
      const outcome = follower.outcome(RPC.KV.Put, LOST);
      await until(() => held.length > 0);
      leader.drops = () => false;
      for (let count = 0; count < terms; count++) {
        await cluster.leader.member.moveLeader(cluster.follower.id);
      }
      assert.notEqual(await outcome, "ok");
      leader.inbox.receive(held[0]!);
      await cluster.sleep(500);
      assert.deepEqual(await leader.list(), []);
    },
  );
}

clusterTest("only the later of two entries that are being written is replaced", async (cluster) => {
  const { leader: old, network, sleep } = cluster;
  await sleep(500);
  old.diskMs = () => 900;
  old.open(RPC.KV.Put, { key: textToBytes("kept") });
  await sleep(20);
  // A forwarded put is appended at once, and does not wait for the write.
  for (const one of cluster.followers) one.drops = (m) => m.from === old.id;
  cluster.follower.open(RPC.KV.Put, LOST);
  await sleep(20);
  await depose(cluster, 0);
  for (const one of cluster.servers) one.drops = () => false;
  network.mendAll();
  old.diskMs = () => 0.1;
  assert.deepEqual(await old.list(), ["kept="]);
  await old.stop();
  await old.start();
  assert.deepEqual(await old.list(), ["kept="]);
});
