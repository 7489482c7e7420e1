import assert from "node:assert/strict";
import { clusterTest } from "../../../../test/reliability/sim/scripted/cluster.ts";
import { RPC } from "../../../wire/proto/index.ts";

const { LeaseGrant, LeaseRevoke, LeaseTimeToLive } = RPC.Lease;
const ID = 1n;

for (const asked of ["leader", "follower"] as const) {
  clusterTest(`an expiry spares a lease that takes its id through a ${asked}`, async (cluster) => {
    const { [asked]: server, servers, sleep } = cluster;
    await server.call(LeaseGrant, { ID, TTL: 2 });
    await sleep(1900);
    for (const one of servers) one.diskMs = () => 700;
    await Promise.all([server.call(LeaseRevoke, { ID }), server.call(LeaseGrant, { ID, TTL: 60 })]);
    await sleep(2000);
    assert.equal((await server.call(LeaseTimeToLive, { ID })).grantedTTL, 60);
  });
}

clusterTest("a lease expires on time while others keep asking for its id", async (cluster) => {
  const { leader, servers, sleep } = cluster;
  await leader.call(LeaseGrant, { ID, TTL: 2 });
  await sleep(1900);
  for (const one of servers) one.diskMs = () => 50;
  for (let ms = 0; ms < 1000; ms += 25) {
    void leader.outcome(LeaseGrant, { ID, TTL: 60 });
    await sleep(25);
  }
  assert.equal((await leader.call(LeaseTimeToLive, { ID })).grantedTTL, 60);
});
