/** Members catch up behind a link of a limited rate, while clients write and read at the leader. */
import assert from "node:assert/strict";
import { HEALTH_MS } from "../../../../src/state/cluster/index.ts";
import { fail, MESSAGE_TYPE } from "../../../../src/wire/proto/index.ts";
import { type Cluster, clusterTest, testWith } from "./cluster.ts";
import type { Server } from "./server.ts";

const VALUE = "v".repeat(20_000);
const READ_MS = 20;
const ONE_WAY_MS = 40;
/** A member has caught up when it is less than this behind the leader. */
const LAG_MS = 300;
/** A start, a probe and the last commit take this long beside the transfer. */
const START_MS = 2000;
/** The log is cut after every 100 entries, and keeps 50 of them. */
const SHORT_LOG = ["--snapshot-count=100", "--snapshot-catchup-entries=50"];

async function write({ leader }: Cluster, count: number): Promise<void> {
  for (let i = 0; i < count; i++) await leader.put(`k${i % 50}`, VALUE);
}

interface CatchUp {
  readonly name: string;
  readonly mbitPerSecond: number;
  readonly missingBytes: number;
  /** Starts the member, and resolves when it serves. */
  start(): Promise<Server>;
}

/**
 * Starts a member behind a link, of which the writes take half. Checks the time until it has caught
 * up, the bytes that it was sent, and that the leader stays.
 */
async function expectCatchUp(cluster: Cluster, catchUp: CatchUp): Promise<Server> {
  const { leader, network, clock, sleep } = cluster;
  const { name, mbitPerSecond, missingBytes } = catchUp;
  const { term } = leader.member.raftStatus();
  const link = network.narrow(name, { mbitPerSecond });
  network.distancesMs.set(name, ONE_WAY_MS);
  const halfBytesPerMs = (mbitPerSecond * 1000) / 8 / 2;
  const begun = clock.now;
  const dueMs = (1.2 * missingBytes) / halfBytesPerMs + START_MS;
  let isOver = false;
  let neededBytes = missingBytes;
  const repeat = async (ms: number, call: () => Promise<unknown>): Promise<void> => {
    while (!isOver && clock.now < begun + dueMs) await Promise.all([call(), sleep(ms)]);
  };
  const clients = Promise.all([
    repeat(READ_MS, () => leader.list("none")),
    repeat(VALUE.length / halfBytesPerMs, async () => {
      await leader.put("k", VALUE);
      neededBytes += VALUE.length;
    }),
  ]);
  const serving = catchUp.start().then(async (server) => {
    for (let goal = Infinity; server.member.state.appliedIndex < goal; await sleep(LAG_MS)) {
      goal = leader.member.state.appliedIndex;
    }
    return server;
  });
  const server = await Promise.race([serving, clients.then(() => undefined)]);
  isOver = true;
  const sent = `it was sent ${link.carriedBytes} bytes, and needs ${neededBytes}`;
  assert.ok(server, `${name} has not caught up after ${Math.round(dueMs)} ms; ${sent}`);
  assert.ok(link.carriedBytes <= 1.1 * neededBytes, sent);
  assert.equal(leader.member.raftStatus().term, term);
  await clients;
  return server;
}

/** Stops a follower, writes, and lets the follower catch up. */
async function expectReturn(
  cluster: Cluster,
  server: Server,
  { puts, mbitPerSecond }: { readonly puts: number; readonly mbitPerSecond: number },
): Promise<void> {
  await server.stop();
  await write(cluster, puts);
  const start = (): Promise<Server> => server.start().then(() => server);
  const missingBytes = puts * VALUE.length;
  await expectCatchUp(cluster, { name: server.name, mbitPerSecond, missingBytes, start });
}

const snapshotsAt = (server: Server): number => server.logged("applied snapshot").length;

for (const [mbitPerSecond, puts] of [
  [1, 100],
  [20, 500],
] as const) {
  clusterTest(`a voter is sent its entries once at ${mbitPerSecond} Mbit/s`, async (cluster) => {
    await expectReturn(cluster, cluster.follower, { puts, mbitPerSecond });
  });
}

for (const role of [undefined, "replica"] as const) {
  const claim = `a new ${role ?? "learner"} gets one snapshot, and then the entries since`;
  testWith({ size: 3, flags: SHORT_LOG })(claim, async (cluster) => {
    await write(cluster, 200);
    await cluster.sleep(HEALTH_MS);
    const { sizeInPages, pageSize } = cluster.leader.member.db;
    const start = (): Promise<Server> => cluster.join(role);
    const missingBytes = sizeInPages * pageSize;
    const server = await expectCatchUp(cluster, {
      name: "s4",
      mbitPerSecond: 8,
      missingBytes,
      start,
    });
    assert.equal(snapshotsAt(server), 1);
  });
}

testWith({ size: 3, flags: ["--snapshot-count=700", "--snapshot-catchup-entries=10"] })(
  "the log is not cut under a voter that is being sent it",
  async (cluster) => {
    const { follower, leader } = cluster;
    await expectReturn(cluster, follower, { puts: 660, mbitPerSecond: 20 });
    assert.notEqual(leader.logged("saved snapshot to disk").length, 0);
    assert.equal(snapshotsAt(follower), 0);
  },
);

clusterTest("entries that were lost without a report are sent again", async (cluster) => {
  const { follower } = cluster;
  let losses = 0;
  await follower.stop();
  follower.drops = ({ type, entries }) =>
    type === MESSAGE_TYPE.app && entries.length > 0 && ++losses <= 3;
  await write(cluster, 10);
  await follower.start();
  assert.equal((await follower.list("k")).length, 10);
  assert.ok(losses > 3);
});

testWith({ size: 3, flags: SHORT_LOG })(
  "a member that refuses snapshots is offered few, however often clients read",
  async (cluster) => {
    const { follower, leader, sleep, clock } = cluster;
    await follower.stop();
    await write(cluster, 200);
    const starting = follower.start();
    await cluster.until(() => follower.isAlive);
    const { inbox } = follower;
    const receive = inbox.receiveSnapshot.bind(inbox);
    const until = clock.now + 2500;
    let offers = 0;
    inbox.receiveSnapshot = (m) => {
      offers++;
      return clock.now < until ? fail("tooManyRequests") : receive(m);
    };
    while (clock.now < until) await Promise.all([leader.list("none"), sleep(READ_MS)]);
    await starting;
    assert.ok(offers > 1 && offers <= 6, `${offers} offers`);
  },
);
