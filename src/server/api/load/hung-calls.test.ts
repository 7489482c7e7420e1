import assert from "node:assert/strict";
import { test } from "node:test";
import { textToBytes as bytes } from "../../../common/base/index.ts";
import { api, fail, RPC } from "../../../wire/proto/index.ts";
import { clusterTest, GUEST, OWNER } from "../../../../test/reliability/sim/scripted/cluster.ts";
import { FakeCall } from "../testkit.ts";
import { failureFor } from "./stalled-disk.ts";

clusterTest(
  "a member whose disk hangs ends its calls, and says which may have written",
  async ({ leader, follower, sleep }) => {
    const key = bytes("a");
    await leader.call(RPC.Lock.Lock, { name: key });
    const lasting = () => [
      follower.open(RPC.Watch.Watch, { createRequest: { key } }),
      follower.open(RPC.Lock.Lock, { name: key }),
    ];
    const before = lasting();
    await sleep(1500);
    follower.diskMs = () => 25_000;
    for (let i = 0; i < 20; i++) await Promise.all([leader.put("a"), sleep(1000)]);
    assert.deepEqual(
      before.map(({ outcome }) => outcome),
      ["diskStalled", "timeout"],
    );
    const later = [
      ...lasting(),
      follower.open(RPC.KV.Put, { key }),
      follower.open(RPC.KV.Range, { key }),
      follower.open(RPC.Cluster.MemberUpdate, {}),
      follower.open(RPC.Maintenance.Defragment, {}),
    ];
    await sleep(1);
    assert.deepEqual(
      later.map(({ outcome }) => outcome),
      Array(6).fill("diskStalled"),
    );
    assert.equal(follower.api.health.status, api.SERVING_STATUS.NOT_SERVING);
    assert.equal((await follower.call(RPC.Maintenance.Status, {})).errors.length, 1);
    follower.diskMs = () => 0.1;
    await sleep(30_000);
    await follower.put("a");
    assert.equal(follower.api.health.status, api.SERVING_STATUS.SERVING);
  },
);

clusterTest("when all disks hang, calls wait for them, as in etcd", async (cluster) => {
  const { leader, servers, clock, sleep } = cluster;
  const key = bytes("a");
  const watches = servers.map((one) => one.open(RPC.Watch.Watch, { createRequest: { key } }));
  const endsAt = clock.now + 10_050;
  for (const server of servers) server.diskMs = () => Math.max(0.1, endsAt - clock.now);
  leader.open(RPC.KV.Put, { key });
  await sleep(9000);
  for (const server of servers) {
    assert.equal((await server.call(RPC.Maintenance.Status, {})).errors.length, 1);
    assert.deepEqual(await server.list(), []);
  }
  await Promise.all(servers.map((server) => server.put("a")));
  await sleep(5000);
  for (const { answers } of watches)
    assert.equal(answers.flatMap(({ events }) => events).length, 4);
});

clusterTest("while all disks hang, writes that time out do not pile up", async (cluster) => {
  const { leader, servers, clock, sleep } = cluster;
  const endsAt = clock.now + 30_000;
  for (const server of servers) server.diskMs = () => Math.max(0.1, endsAt - clock.now);
  assert.equal(await leader.outcome(RPC.KV.Put, { key: bytes("proposed") }), "timeout");
  await sleep(1000);
  assert.equal(await leader.outcome(RPC.KV.Put, { key: bytes("late") }), "contextDeadlineExceeded");
  await sleep(30_000);
  assert.deepEqual(await leader.list(), ["proposed="]);
});

for (const role of ["leader", "follower"] as const) {
  clusterTest(`a ${role} withdraws when only the other disks have returned`, async (cluster) => {
    const { leader, servers, clock, sleep, [role]: last } = cluster;
    const key = bytes("a");
    const watch = last.open(RPC.Watch.Watch, { createRequest: { key } });
    const endsAt = clock.now + 10_000;
    for (const server of servers) server.diskMs = () => Math.max(0.1, endsAt - clock.now);
    last.diskMs = () => 60_000;
    leader.open(RPC.KV.Put, { key });
    await sleep(15_000);
    assert.equal(watch.outcome, "diskStalled");
  });
}

test("only a refused write of etcd's Go client gets the error that makes it try again", () => {
  const go = { "user-agent": "grpc-go/1.70", "client-api-version": "3.6" };
  for (const [method, metadata, error, isReworded] of [
    ["Put", go, "diskStalled", true],
    ["Txn", go, "diskStalled", true],
    ["Put", go, "timeout", false],
    ["Range", go, "diskStalled", false],
    ["Put", { "user-agent": "grpc-go/1.70" }, "diskStalled", false],
    ["Put", { ...go, "user-agent": "grpc-java" }, "diskStalled", false],
  ] as const) {
    const { message } = failureFor(new FakeCall(RPC.KV[method].path, metadata), fail(error));
    assert.equal(message, isReworded ? "there is no connection available" : fail(error).message);
  }
});

clusterTest(
  "a member whose disk hangs forwards the renewals whose permissions it can check",
  async ({ leader, follower, sleep, enableAuth }) => {
    await enableAuth();
    follower.diskMs = () => 60_000;
    // The member has withdrawn when the second lease is granted.
    for (const ID of [1n, 2n]) {
      await leader.call(RPC.Lease.LeaseGrant, { ID, TTL: 600 }, OWNER);
      await leader.call(RPC.KV.Put, { key: bytes(`own/${ID}`), lease: ID }, OWNER);
      await sleep(10_000);
    }
    const renew = RPC.Lease.LeaseKeepAlive;
    const allowed = follower.open(renew, { ID: 1n }, OWNER);
    const refused = [1n, 2n].map((ID) => follower.open(renew, { ID }, GUEST));
    await sleep(100);
    assert.equal(allowed.answers[0]?.TTL, 600);
    assert.deepEqual(
      refused.map(({ outcome }) => outcome),
      ["permissionDenied", "diskStalled"],
    );
  },
);
