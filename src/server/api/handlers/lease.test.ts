import assert from "node:assert/strict";
import { bytesToText, textToBytes as bytes } from "../../../common/base/index.ts";
import { type ErrorName, fail, RPC } from "../../../wire/proto/index.ts";
import {
  OWNER,
  serverTest,
  clusterTest,
  testWith,
} from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Server, Who } from "../../../../test/reliability/sim/scripted/server.ts";

const { LeaseGrant, LeaseKeepAlive, LeaseLeases, LeaseRevoke, LeaseTimeToLive } = RPC.Lease;

/** Sends the renewals at once, and resolves to `id:ttl` for each answer, and the outcome. */
async function renew(server: Server, ids: readonly bigint[], who?: Who): Promise<string[]> {
  const call = server.open(LeaseKeepAlive, undefined, who);
  for (const ID of ids) call.write({ ID });
  call.onHalfClose(call);
  await call.over;
  return [...call.answers.map(({ ID, TTL }) => `${ID}:${TTL}`), call.outcome];
}

clusterTest(
  "a lease gets the id that was asked for, or a new positive one",
  async ({ leader, servers }) => {
    assert.equal((await leader.call(LeaseGrant, { ID: -5n, TTL: 60 })).ID, -5n);
    assert.equal(await leader.outcome(LeaseGrant, { ID: -5n, TTL: 60 }), "leaseExist");
    const granted = await Promise.all(
      servers.map((server) => server.call(LeaseGrant, { TTL: 60 })),
    );
    assert.ok(granted.every(({ ID, TTL }) => ID > 0n && TTL === 60));
    await leader.call(LeaseRevoke, { ID: -5n });
    const { leases } = await leader.call(LeaseLeases, {});
    assert.deepEqual(leases.map(({ ID }) => ID).sort(), granted.map(({ ID }) => ID).sort());
  },
);

for (const role of ["leader", "follower"] as const) {
  clusterTest(
    `a ${role} tells the time that is left, until the lease ends`,
    async ({ [role]: server, sleep }) => {
      const look = async (keys: boolean) => {
        const found = await server.call(LeaseTimeToLive, { ID: 1n, keys });
        return [found.TTL, found.grantedTTL, ...found.keys.map((key) => bytesToText(key))];
      };
      await server.call(LeaseGrant, { ID: 1n, TTL: 5 });
      await server.put("a", "", 1n);
      await sleep(2500);
      assert.deepEqual(
        [await look(true), await look(false)],
        [
          [2, 5, "a"],
          [2, 5],
        ],
      );
      await renew(server, [1n]);
      await sleep(4900);
      assert.deepEqual(await look(true), [0, 5, "a"]);
      // The leader looks for expired leases twice a second.
      await sleep(100 + 500);
      assert.deepEqual(await look(true), [-1, 0]);
      assert.deepEqual(await renew(server, [1n]), ["1:0", "ok"]);
      assert.deepEqual([await look(true), await server.list()], [[-1, 0], []]);
    },
  );

  clusterTest(
    `a ${role} renews in order, up to a lease that is not the caller's`,
    async ({ [role]: server, enableAuth }) => {
      for (const id of [1, 2, 3]) await server.call(LeaseGrant, { ID: BigInt(id), TTL: 10 * id });
      await server.put("other", "", 3n);
      assert.deepEqual(await renew(server, []), ["ok"]);
      assert.deepEqual(await renew(server, [2n, 9n, 1n, 3n]), [
        "2:20",
        "9:0",
        "1:10",
        "3:30",
        "ok",
      ]);
      await enableAuth();
      assert.deepEqual(await renew(server, [1n, 9n, 3n, 2n], OWNER), [
        "1:10",
        "9:0",
        "permissionDenied",
      ]);
      assert.deepEqual(await renew(server, [1n]), ["userEmpty"]);
    },
  );

  clusterTest(
    `a ${role} that is cut off renews nothing`,
    async ({ [role]: server, isolate, sleep }) => {
      await server.call(LeaseGrant, { ID: 1n, TTL: 60 });
      isolate(server);
      await sleep(300);
      const outcomes = await Promise.all([
        renew(server, [1n]),
        server.outcome(LeaseTimeToLive, { ID: 1n }),
      ]);
      assert.match(outcomes.join(), /^noLeader,(noLeader|timeout)$/);
    },
  );
}

clusterTest(
  "a stream renews through a change of the leader, and the lease ends without it",
  async ({ leader, follower, sleep }) => {
    await leader.call(LeaseGrant, { ID: 1n, TTL: 3 });
    await leader.put("a", "", 1n);
    const call = leader.open(LeaseKeepAlive);
    await leader.call(RPC.Maintenance.MoveLeader, { targetID: follower.id });
    for (let i = 0; i < 3; i++) {
      call.write({ ID: 1n });
      await sleep(2000);
    }
    assert.deepEqual(
      [call.answers.map(({ TTL }) => TTL), await leader.list()],
      [[3, 3, 3], ["a="]],
    );
    assert.equal(leader.member.state.lessor.isPrimary, false);
    await sleep(2000);
    assert.deepEqual(await leader.list(), []);
  },
);

testWith({ flags: ["--max-txn-ops=3000"] })(
  "a list of keys that takes several slices has each once",
  async ({ leader }) => {
    await leader.call(LeaseGrant, { ID: 1n, TTL: 60 });
    const names = Array.from({ length: 2001 }, (_, i) => `${1000 + i}`);
    await leader.call(RPC.KV.Txn, {
      success: names.map((name) => ({ requestPut: { key: bytes(name), lease: 1n } })),
    });
    const { keys } = await leader.call(LeaseTimeToLive, { ID: 1n, keys: true });
    assert.deepEqual(keys.map((key) => bytesToText(key)).sort(), names);
  },
);

serverTest("a stream with more than 200,000 waiting renewals is ended", async ({ leader }) => {
  const call = leader.open(LeaseKeepAlive);
  const request = new Uint8Array(0);
  for (let i = 0; i < 200_000; i++) call.onMessage(request, call);
  assert.equal(call.outcome, "open");
  call.onMessage(request, call);
  assert.equal(call.outcome, "tooManyRequests");
});

testWith({ hasShortSlices: true })(
  "a check of rights that takes several slices is not skipped",
  async ({ leader, enableAuth }) => {
    await leader.call(LeaseGrant, { ID: 1n, TTL: 60 });
    await Promise.all(Array.from({ length: 100 }, (_, i) => leader.put(`own/${i}`, "", 1n)));
    await leader.put("z", "", 1n);
    await enableAuth();
    assert.deepEqual(await renew(leader, [1n], OWNER), ["permissionDenied"]);
  },
);

testWith({ flags: ["--feature-gates=LeaseCheckpoint=true,LeaseCheckpointPersist=true"] })(
  "a restart keeps the time of a checkpoint, unless the lease was renewed since",
  async ({ leader, sleep }) => {
    for (const ID of [1n, 2n]) await leader.call(LeaseGrant, { ID, TTL: 600 });
    await sleep(302_000);
    assert.deepEqual(await renew(leader, [2n]), ["2:600", "ok"]);
    await leader.stop();
    await leader.start();
    const leases = await Promise.all([1n, 2n].map((ID) => leader.call(LeaseTimeToLive, { ID })));
    assert.deepEqual(
      leases.map(({ TTL }) => Math.round(TTL / 60)),
      [5, 10],
    );
  },
);

clusterTest(
  "only a leader with a quorum answers its peers about leases",
  async ({ leader, follower, isolate }) => {
    await leader.call(LeaseGrant, { ID: 1n, TTL: 60 });
    const ask = ({ inbox }: Server, lease: bigint) =>
      Promise.all([inbox.renewLease(lease), inbox.timeToLive({ lease, keys: false })]);
    const refused = (name: ErrorName) =>
      Array.from({ length: 2 }, () => ({ kind: "refused", failure: fail(name) }));
    assert.deepEqual(await ask(leader, 9n), refused("leaseNotFound"));
    assert.deepEqual(await ask(follower, 1n), refused("notPrimaryLessor"));
    isolate(leader);
    assert.deepEqual(await ask(leader, 1n), refused("notPrimaryLessor"));
  },
);

for (const isFast of [true, false]) {
  testWith({ flags: [`--feature-gates=FastLeaseKeepAlive=${isFast}`] })(
    `a leader ${isFast ? "renews at once" : "can be made to ask its quorum for each renewal"}`,
    async ({ leader, sleep }) => {
      await leader.call(LeaseGrant, { ID: 1n, TTL: 60 });
      await sleep(200);
      await renew(leader, [1n]);
      assert.equal(leader.open(LeaseKeepAlive, { ID: 1n }).answers.length, isFast ? 1 : 0);
    },
  );
}

clusterTest(
  "a lease does not run out while no quorum answers the leader",
  async ({ leader, sleep }) => {
    await leader.call(LeaseGrant, { ID: 1n, TTL: 2 });
    await leader.put("a", "", 1n);
    await sleep(1000);
    leader.drops = () => true;
    await sleep(800);
    leader.drops = () => false;
    await sleep(300);
    assert.deepEqual(await renew(leader, [1n]), ["1:2", "ok"]);
  },
);
