import assert from "node:assert/strict";
import {
  type Cluster,
  clusterTest,
  testWith,
} from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Server } from "../../../../test/reliability/sim/scripted/server.ts";
import { RPC } from "../../../wire/proto/index.ts";

const { LeaseGrant, LeaseKeepAlive } = RPC.Lease;
const ID = 1n;
const HOUR_MS = 3_600_000;

const hasLease = ({ member }: Server): boolean => member.state.lessor.get(ID) !== undefined;

function moveWallClock(server: Server, ms: number): void {
  const { wallMs } = server;
  server.wallMs = () => wallMs() + ms;
}

/** Grants a lease of 5 s, and renews it once, so that a quorum has confirmed the leader. */
async function holdLease({ leader, sleep }: Cluster): Promise<void> {
  await leader.call(LeaseGrant, { ID, TTL: 5 });
  await sleep(250);
  assert.equal(await leader.member.renewals.renew(ID), 5);
}

/**
 * Suspends the leader's machine until the others have ended the lease. Resolves to the TTLs with
 * which the machine then answers a renewal. `wallMove` says how far its wall clock has moved.
 */
async function renewAfterSuspension(
  cluster: Cluster,
  wallMove: (suspendedMs: number) => number,
): Promise<number[]> {
  const { leader, follower, clock, sleep, until } = cluster;
  await holdLease(cluster);
  const suspendedAt = clock.now;
  cluster.isolate(leader);
  const wake = leader.suspend();
  await until(() => !hasLease(follower));
  moveWallClock(leader, wallMove(clock.now - suspendedAt));
  wake();
  const call = leader.open(LeaseKeepAlive, { ID });
  await sleep(150);
  cluster.network.mendAll();
  await until(() => call.answers.length > 0);
  return call.answers.map(({ TTL }) => TTL);
}

for (const [what, wallMove] of [
  ["has gone on", (ms: number) => ms],
  ["was set back", () => -HOUR_MS],
] as const) {
  clusterTest(`a woken leader whose wall clock ${what} renews no ended lease`, async (cluster) => {
    assert.deepEqual(await renewAfterSuspension(cluster, wallMove), [0]);
  });
}

testWith({ size: 3, flags: ["--feature-gates=FastLeaseKeepAlive=false"] })(
  "without FastLeaseKeepAlive, a leader whose two clocks stood still renews no ended lease",
  async (cluster) => {
    assert.deepEqual(await renewAfterSuspension(cluster, () => 0), [0]);
  },
);

for (const ms of [HOUR_MS, -HOUR_MS]) {
  clusterTest(`a jump of ${ms} ms of the wall clock costs one quorum round`, async (cluster) => {
    const { leader, sleep } = cluster;
    const { renewals } = leader.member;
    await holdLease(cluster);
    moveWallClock(leader, ms);
    assert.equal(renewals.renewAtOnce(ID), undefined);
    assert.equal(await renewals.renew(ID), 5);
    for (let count = 0; count < 50; count++) {
      assert.equal(renewals.renewAtOnce(ID), 5);
      await sleep(10);
    }
  });

  clusterTest(`a jump of ${ms} ms moves no expiry, and causes no election`, async (cluster) => {
    const { leader, servers, clock, sleep, until } = cluster;
    await holdLease(cluster);
    const [renewedAt, { term }] = [clock.now, leader.member.raftStatus()];
    for (const server of servers) {
      await sleep(1000);
      moveWallClock(server, ms);
    }
    await until(() => !hasLease(leader));
    // The leader looks for expired leases twice in a second.
    const lateMs = clock.now - renewedAt - 5000;
    assert.ok(lateMs >= 0 && lateMs < 550, `${lateMs} ms late`);
    for (const { member } of servers) assert.equal(member.raftStatus().term, term);
  });
}
