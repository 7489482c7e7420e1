import assert from "node:assert/strict";
import { bytesToText, textToBytes } from "../../../common/base/index.ts";
import { MESSAGE_TYPE, RPC } from "../../../wire/proto/index.ts";
import {
  GUEST,
  ROOT,
  serverTest,
  testWith,
} from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Server } from "../../../../test/reliability/sim/scripted/server.ts";

const key = textToBytes("k");
const STALE = { key, serializable: true };

async function staleValue(server: Server): Promise<string> {
  return bytesToText((await server.call(RPC.KV.Range, STALE, ROOT)).kvs[0]!.value);
}

serverTest("a learner serves all calls while it is listed as a replica", async (cluster) => {
  await cluster.enableAuth();
  const replica = await cluster.join("replica");
  const { token } = await replica.call(RPC.Auth.Authenticate, { name: "root", password: "root" });
  const watch = replica.open(RPC.Watch.Watch, { createRequest: { key } }, { token });
  const { ID } = await replica.call(RPC.Lease.LeaseGrant, { TTL: 60 }, { token });
  const renewal = replica.open(RPC.Lease.LeaseKeepAlive, { ID }, { token });
  await replica.put("k", "1", ID);
  await cluster.leader.put("k", "2");
  assert.deepEqual(await replica.list(), ["k=2"]);
  await cluster.sleep(100);
  assert.equal(watch.answers.flatMap(({ events }) => events).length, 2);
  assert.equal(renewal.answers[0]?.TTL, 60);
  assert.equal(await replica.outcome(RPC.KV.Put, { key }, GUEST), "permissionDenied");
  assert.equal(await replica.outcome(RPC.Health.Check, {}), "ok");

  replica.role = undefined;
  assert.equal(await replica.outcome(RPC.KV.Put, { key }, ROOT), "notSupportedForLearner");
});

for (const flag of ["--pre-vote=true", "--pre-vote=false"]) {
  testWith({ flags: [flag] })(
    `a replica that is cut off says so, and serves only stale reads, with ${flag}`,
    async ({ leader, join, isolate, network, sleep }) => {
      const replica = await join("replica");
      await replica.put("k", "1");
      const who = { metadata: { hasleader: "true" } };
      const watch = replica.open(RPC.Watch.Watch, { createRequest: { key } }, who);
      isolate(replica);
      await leader.put("k", "2");
      assert.notEqual(await replica.outcome(RPC.KV.Range, { key }), "ok");
      await sleep(5000);
      assert.equal(watch.outcome, "noLeader");
      assert.equal(await staleValue(replica), "1");
      network.mendAll();
      assert.deepEqual(await replica.list(), ["k=2"]);
    },
  );
}

serverTest(
  "a replica that restarts while cut off serves its data to its users",
  async (cluster) => {
    const replica = await cluster.join("replica");
    await cluster.enableAuth();
    await replica.put("k", "1");
    cluster.isolate(replica);
    await replica.stop();
    await cluster.leader.put("k", "2");
    await replica.start();
    assert.equal(await staleValue(replica), "1");
    assert.equal(await replica.outcome(RPC.KV.Range, STALE, GUEST), "permissionDenied");
    const login = { name: "root", password: "root" };
    assert.notEqual(await replica.outcome(RPC.Auth.Authenticate, login), "ok");
    cluster.network.mendAll();
    assert.deepEqual(await replica.list(), ["k=2"]);
  },
);

serverTest("a replica that hears a leader catches up before it serves", async (cluster) => {
  const replica = await cluster.join("replica");
  await replica.put("k", "1");
  await replica.stop();
  await cluster.leader.put("k", "2");
  replica.drops = ({ type }) => type === MESSAGE_TYPE.app;
  cluster.clock.after(20_000, () => (replica.drops = () => false));
  await replica.start();
  assert.equal(await staleValue(replica), "2");
});

serverTest("a new replica that has keys, but not yet the users, never serves", async (cluster) => {
  const { leader, servers, sleep } = cluster;
  await leader.put("k", "secret");
  const { appliedIndex } = leader.member.state;
  await cluster.enableAuth();
  const joining = cluster.join("replica");
  while (servers.length < 2) await sleep(0.01);
  const replica = servers[1]!;
  replica.drops = (message) => {
    const entries = message.entries.filter(({ index }) => index <= appliedIndex);
    Object.assign(message, { entries });
    return false;
  };
  await sleep(300);
  cluster.isolate(replica);
  const { store, auth } = replica.member.state;
  assert.deepEqual([store.currentRevision, auth.isEnabled], [2, false]);
  assert.ok(replica.member.isReplica);
  assert.ok(!(await Promise.race([joining, sleep(20_000)])));
});

serverTest(
  "a replica does not trust a read index from before its leader's term",
  async (cluster) => {
    const { leader, join, sleep, until } = cluster;
    const replica = await join("replica");
    await replica.put("k", "old");
    const index = leader.member.committedIndex + 1;
    // The replica gets one more entry while it reads, but not the acknowledged write after that.
    let lastDelivered = index - 1;
    replica.drops = (m) => {
      if (m.type === MESSAGE_TYPE.app) {
        Object.assign(m, { entries: m.entries.filter((entry) => entry.index <= lastDelivered) });
        return lastDelivered < index;
      }
      // After a crash, a lone voter of etcd answers with the commit index that it has stored.
      if (m.type === MESSAGE_TYPE.readIndexResp) Object.assign(m, { index });
      return false;
    };
    await leader.put("other");
    await leader.put("k", "new");
    await leader.stop();
    await leader.start();
    await until(() => replica.member.raftStatus().term === leader.member.raftStatus().term);
    const read = replica.list("k");
    await sleep(50);
    lastDelivered = index;
    await until(() => replica.member.state.appliedIndex === index);
    replica.drops = () => false;
    assert.deepEqual(await read, ["k=new"]);
  },
);
