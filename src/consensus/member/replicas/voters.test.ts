/** What a replica in trouble may cost the voters, and what their leader says of it. */
import assert from "node:assert/strict";
import { RPC } from "../../../wire/proto/index.ts";
import { HEALTH_MS } from "../../../state/cluster/index.ts";
import {
  type Cluster,
  clusterTest,
  serverTest,
  testWith,
} from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Server } from "../../../../test/reliability/sim/scripted/server.ts";

const TROUBLES: Record<string, (replica: Server, cluster: Cluster) => unknown> = {
  "is stopped": (replica) => replica.stop(),
  "is cut off": (replica, { isolate }) => isolate(replica),
  "has a slow link": ({ name }, { network }) => network.lags.set(name, { leastMs: 900, until: 0 }),
  "has a hanging link": ({ name }, { network }) =>
    network.lags.set(name, { leastMs: 0, until: 1e9 }),
  "has a slow disk": (replica) => (replica.diskMs = () => 3000),
  "has a hanging disk": (replica) => (replica.diskMs = () => 1e9),
  "gets no entries, and no snapshot": (replica) => {
    replica.drops = ({ entries }) => entries.length > 0;
    const hang = (): Promise<never> => new Promise(() => {});
    replica.inbox.receiveSnapshot = () => ({ write: hang, finish: hang, abort: hang });
  },
};

/** A learner may join at once. */
const NOT_STRICT = "--strict-reconfig-check=false";
const SHORT_LOG = ["--snapshot-count=20", "--snapshot-catchup-entries=5"];

for (const [trouble, cause] of Object.entries(TROUBLES)) {
  testWith({ size: 3, flags: [NOT_STRICT, ...SHORT_LOG] })(
    `the voters neither wait nor elect for a replica that ${trouble}`,
    async (cluster) => {
      const { leader, follower, clock, sleep } = cluster;
      const within = async (ms: number, work: Promise<unknown>): Promise<void> => {
        const begun = clock.now;
        await work;
        assert.ok(clock.now - begun < ms, `it took ${clock.now - begun} ms`);
      };
      const replica = await cluster.join("replica");
      const { term } = leader.member.raftStatus();
      await cause(replica, cluster);
      for (let i = 0; i < 60; i++) {
        await within(40, follower.put("k"));
        await within(40, follower.list());
        await sleep(300);
      }
      assert.equal(follower.member.raftStatus().term, term);
      assert.ok(leader.member.lagOf(replica.id)!.ms > 1000);
      const revision = await leader.put("k");
      await within(500, leader.call(RPC.KV.Compact, { revision, physical: true }));
      await within(500, leader.call(RPC.Maintenance.Defragment, {}));
      await within(500, leader.stop());
      await within(500, leader.start());
    },
  );
}

testWith({ flags: SHORT_LOG })(
  "no entries are kept for an absent replica, which returns by a snapshot",
  async ({ leader, join }) => {
    const replica = await join("replica");
    await replica.stop();
    for (let i = 1; i <= 100; i++) await leader.put("k", `${i}`);
    const sent: number[] = [];
    replica.drops = ({ entries }) => {
      sent.push(...entries.map(({ index }) => index));
      return false;
    };
    await replica.start();
    assert.deepEqual(await replica.list(), ["k=100"]);
    assert.ok(sent[0]! > 70, `${sent}`);
  },
);

serverTest("a single voter starts at once without its replica", async ({ leader, join, clock }) => {
  await (await join("replica")).stop();
  await leader.stop();
  const begun = clock.now;
  await leader.start();
  assert.ok(clock.now - begun < 500);
});

for (const trouble of ["is stopped", "has a hanging link"]) {
  serverTest(`the cluster version changes although a replica ${trouble}`, async (cluster) => {
    const { leader, join, sleep } = cluster;
    await TROUBLES[trouble]!(await join("replica"), cluster);
    await leader.member.versions.enableDowngrade("3.6");
    await sleep(10_000);
    assert.equal(leader.member.state.members.version, "3.6.0");
    await leader.member.versions.cancelDowngrade();
    await sleep(10_000);
    assert.equal(leader.member.state.members.version, "3.7.0");
  });
}

testWith({ size: 3, flags: [NOT_STRICT, "--corrupt-check-time=1s"] })(
  "the voters' hash checks do not ask a replica",
  async ({ leader, follower, join, sleep }) => {
    const replica = await join("replica");
    let questions = 0;
    replica.inbox.hashKv = () => new Promise(() => questions++);
    assert.equal(await follower.member.checkInitially(), undefined);
    await sleep(2500);
    assert.ok(leader.logged("finished peer corruption check").length > 0);
    assert.equal(questions, 0);
  },
);

clusterTest("the leader tells the lag of a replica, also of an absent one", async (cluster) => {
  const { leader, follower, sleep } = cluster;
  await sleep(HEALTH_MS);
  const replica = await cluster.join("replica");
  const lagAt = async (server: Server): Promise<string | undefined> => {
    const { replicas } = await server.call(RPC.Insight.Peers, {});
    assert.deepEqual(
      replicas.map(({ ID }) => ID),
      [replica.id],
    );
    const { lag } = replicas[0]!;
    return lag && `${Math.round(lag.ms / 1000)} s, ${lag.entries} entries`;
  };
  await sleep(5000);
  assert.equal(await lagAt(leader), "0 s, 0 entries");
  assert.equal(await lagAt(follower), undefined);
  cluster.isolate(replica);
  await sleep(5000);
  await leader.put("k");
  assert.equal(await lagAt(leader), "5 s, 1 entries");
  await leader.member.moveLeader(follower.id);
  await sleep(3000);
  assert.equal(await lagAt(leader), undefined);
  assert.equal(await lagAt(follower), "3 s, -1 entries");
  cluster.network.mendAll();
  await sleep(1000);
  assert.equal(await lagAt(follower), "0 s, 0 entries");
});

serverTest("the lag of a far replica stays low under steady writes", async (cluster) => {
  const { leader, network, sleep } = cluster;
  const { id, name } = await cluster.join("replica");
  network.lags.set(name, { leastMs: 30, until: 0 });
  for (let i = 0; i < 200; i++) await sleep(10).then(() => leader.put("k"));
  const { ms, entries } = leader.member.lagOf(id)!;
  assert.ok(entries! > 0 && ms <= 300, `${entries} entries, ${ms} ms`);
});
