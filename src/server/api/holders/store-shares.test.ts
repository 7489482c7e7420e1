import assert from "node:assert/strict";
import { textToBytes as bytes } from "../../../common/base/index.ts";
import { api, prefixRange, RPC } from "../../../wire/proto/index.ts";
import {
  type Cluster,
  GUEST,
  OWNER,
  ROOT,
  testWith,
} from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Server, Who } from "../../../../test/reliability/sim/scripted/server.ts";

const QUOTA = "--quota-backend-bytes=524288";
const MEMORY = "--memory-limit-bytes=400000";
const flags = [QUOTA, "--fair-shares", "--compact-on-low-space=false"];
const smallTest = testWith({ flags });
const REFUSED = /share of space exceeded: user "owner" holds /;
const OWN = prefixRange(bytes("own/"));

const put = (server: Server, key: string, size: number, who: Who = OWNER) =>
  server.outcome(RPC.KV.Put, { key: bytes(`own/${key}`), value: new Uint8Array(size) }, who);
const grant = (server: Server, who: Who) =>
  server.outcome(RPC.Lease.LeaseGrant, { TTL: 3600 }, who);

const GUEST_WRITES = {
  name: "guest",
  perm: { permType: api.PERMISSION_TYPE.WRITE, key: bytes("g") },
};

/** Turns authentication on, with write permissions for the owner and the guest. */
async function twoWriters({
  leader,
  enableAuth,
}: Pick<Cluster, "leader" | "enableAuth">): Promise<void> {
  await enableAuth();
  await leader.call(RPC.Auth.RoleGrantPermission, GUEST_WRITES, ROOT);
}

/** Sends `width` requests at a time, with a commit in between, until none passes. Returns why. */
async function fill(
  { sleep }: Cluster,
  width: number,
  send: (i: number) => Promise<string>,
): Promise<string> {
  for (let sent = 0; ; sent += width) {
    const outcomes = await Promise.all(Array.from({ length: width }, (_, i) => send(sent + i)));
    await sleep(250);
    if (!outcomes.includes("ok")) return outcomes[0]!;
  }
}

/** The holdings that all members must agree on. */
async function holdingsAt(server: Server, who: Who = ROOT) {
  const { resources } = await server.call(RPC.Insight.Holders, {}, who);
  return resources.slice(0, 3).flatMap(({ holdings }) => holdings);
}

smallTest(
  "a user that leaks leases stops only itself, and can renew and revoke",
  async (cluster) => {
    const { leader } = cluster;
    await twoWriters(cluster);
    assert.match(
      await fill(cluster, 300, () => grant(leader, OWNER)),
      /"owner" holds .*revoke leases/,
    );
    assert.equal(await grant(leader, GUEST), "ok");
    const { leases } = await leader.call(RPC.Lease.LeaseLeases, {}, ROOT);
    const renewal = leader.open(RPC.Lease.LeaseKeepAlive, leases[0]!, OWNER);
    await cluster.sleep(50);
    assert.equal(renewal.answers[0]!.TTL, 3600);
    await Promise.all(
      leases.slice(0, 500).map((one) => leader.call(RPC.Lease.LeaseRevoke, one, OWNER)),
    );
    await cluster.sleep(250);
    assert.equal(await grant(leader, OWNER), "ok");
  },
);

smallTest(
  "a refused user can delete all its small keys without filling the store",
  async (cluster, t) => {
    const { leader } = cluster;
    // The last puts are meant to meet a file that has free pages, and has yet to shrink.
    t.mock.method(leader.member.db, "canShrink", () => false);
    await twoWriters(cluster);
    assert.match(await fill(cluster, 300, (i) => put(leader, `locks/order-${i}`, 0)), REFUSED);
    assert.match(
      await leader.outcome(RPC.Lock.Lock, { name: bytes("own/a-lock-with-a-long-name") }, OWNER),
      REFUSED,
    );
    await leader.call(RPC.KV.Txn, { success: [{ requestDeleteRange: OWN }] }, OWNER);
    await cluster.sleep(250);
    assert.equal(await grant(leader, GUEST), "ok");
    await leader.call(RPC.KV.Compact, { revision: await leader.put("a"), physical: true }, ROOT);
    await cluster.sleep(250);
    assert.match(await put(leader, "a", 200_000), REFUSED);
    assert.equal(await put(leader, "a", 10_000), "ok");
  },
);

smallTest("one request above the quota raises no alarm", async ({ leader, enableAuth }) => {
  await twoWriters({ leader, enableAuth });
  assert.match(await put(leader, "a", 600_000), REFUSED);
  assert.equal(await grant(leader, GUEST), "ok");
});

smallTest("a refused user can still roll back", async (cluster) => {
  const { leader } = cluster;
  await twoWriters(cluster);
  const toRevision = await leader.put("own/a", "good".repeat(2000));
  assert.match(await fill(cluster, 5, () => put(leader, "a", 8000)), REFUSED);
  await leader.call(RPC.History.Rollback, { ...OWN, toRevision }, OWNER);
});

for (const policy of [{ prefix: "other/" }, { prefix: "own/", maxKeys: 150 }]) {
  testWith({ flags, size: 3 })(
    `a burst through all members leaves room (policy on ${policy.prefix})`,
    async (cluster) => {
      await twoWriters(cluster);
      await cluster.setPolicy("p", { maxDelete: 9, ...policy });
      assert.match(
        await fill(cluster, 150, (i) => put(cluster.servers[i % 3]!, `${i}`, 10_000)),
        REFUSED,
      );
      for (const server of cluster.servers) assert.equal(await grant(server, GUEST), "ok");
    },
  );
}

testWith({ flags: [MEMORY, "--fair-shares"] })(
  "a user whose keys fill the memory stops only itself",
  async (cluster) => {
    const { leader } = cluster;
    await twoWriters(cluster);
    assert.match(
      await fill(cluster, 50, (i) => put(leader, `${i}`, 0)),
      /share of memory exceeded/,
    );
    assert.equal(await grant(leader, GUEST), "ok");
  },
);

smallTest("one writer beside root and readers may fill the whole quota", async (cluster) => {
  const { leader } = cluster;
  await twoWriters(cluster);
  assert.match(await put(leader, "a", 450_000), REFUSED);
  await leader.call(RPC.Auth.RoleRevokePermission, { role: "guest", key: bytes("g") }, ROOT);
  assert.equal(await fill(cluster, 5, () => put(leader, "a", 10_000)), "noSpace");
});

smallTest("the leases of a user that cannot write leave room for one that can", async (cluster) => {
  const { leader } = cluster;
  await cluster.enableAuth();
  assert.match(await fill(cluster, 300, () => grant(leader, GUEST)), /"guest" holds /);
  assert.equal(await put(leader, "a", 10_000), "ok");
});

smallTest("without users, several hosts may fill the whole quota with keys", async (cluster) => {
  const { leader } = cluster;
  const write = async (i: number): Promise<string> => {
    const who = { address: `10.0.0.${i % 3}:1`, commonName: "api-server" };
    const granted = await grant(leader, who);
    return granted === "ok" ? put(leader, "a", 10_000, who) : granted;
  };
  assert.equal(await fill(cluster, 3, write), "noSpace");
});

smallTest("without users, one of several hosts may fill the quota with leases", async (cluster) => {
  const { leader } = cluster;
  await grant(leader, { address: "10.0.0.2:1" });
  assert.equal(await fill(cluster, 500, () => grant(leader, { address: "10.0.0.1:1" })), "noSpace");
});

for (const [kind, write] of Object.entries({
  keys: (server: Server, i: number) => put(server, `${i}`, 100),
  leases: (server: Server) => grant(server, OWNER),
})) {
  testWith({ flags: [QUOTA, MEMORY] })(
    `by default, a user's ${kind} may fill the quota`,
    async (cluster) => {
      const { leader } = cluster;
      await twoWriters(cluster);
      await cluster.setPolicy("p", { prefix: "own/", maxDelete: 9 });
      assert.equal(await fill(cluster, 500, (i) => write(leader, i)), "noSpace");
      assert.partialDeepStrictEqual((await holdingsAt(leader))[0], {
        holder: "user owner",
        refusals: 0,
      });
    },
  );
}

testWith({ flags: [...flags, "--max-request-bytes=50000"] })(
  "a proposal that fails no longer counts for its user",
  async (cluster) => {
    await twoWriters(cluster);
    for (let i = 0; i < 10; i++)
      assert.equal(await put(cluster.leader, "a", 60_000), "requestTooLarge");
    assert.equal(await put(cluster.leader, "a", 40_000), "ok");
  },
);

testWith({
  size: 3,
  flags: ["--fair-shares", "--snapshot-count=10", "--snapshot-catchup-entries=1"],
})(
  "all members count the same after a snapshot, a restart and a compaction",
  async ({ leader, followers, servers, enableAuth, sleep }) => {
    const [absent, writer] = followers as [Server, Server];
    await enableAuth();
    await put(absent, "old", 100);
    await absent.stop();
    for (let i = 0; i < 150; i++) {
      await Promise.all([put(writer, `${i % 7}`, i), grant(leader, GUEST), sleep(20)]);
    }
    await absent.start();
    await sleep(3000);
    assert.equal(absent.logged("applied snapshot").length, 1);
    await writer.stop();
    await writer.start();
    await leader.call(RPC.KV.Compact, { revision: await leader.put("a"), physical: true }, ROOT);
    await sleep(1000);
    for (const server of servers) {
      const { holdings } = server.member.state;
      assert.deepEqual(
        [holdings.of("user owner").records, holdings.of("user guest").leases],
        [8, 150],
      );
      assert.deepEqual(await holdingsAt(server), await holdingsAt(leader));
    }
  },
);

smallTest(
  "root sees who was refused, and another user sees only itself",
  async ({ leader, enableAuth }) => {
    await twoWriters({ leader, enableAuth });
    await grant(leader, GUEST);
    await put(leader, "a", 600_000);
    assert.deepEqual((await holdingsAt(leader))[0], {
      holder: "user owner",
      amount: 0,
      refusals: 1,
    });
    const seen = (await holdingsAt(leader, GUEST)).map(({ holder }) => holder);
    assert.deepEqual(new Set(seen), new Set(["user guest"]));
  },
);

const compactingTest = testWith({
  size: 3,
  flags: ["--quota-backend-bytes=4194304", "--fair-shares"],
});

for (const role of ["leader", "follower"] as const) {
  compactingTest(`recent history makes room for a user's share at a ${role}`, async (cluster) => {
    await twoWriters(cluster);
    await cluster.sleep(200);
    for (let i = 0; i < 130; i++) {
      assert.equal(await put(cluster[role], "status", 40_000), "ok", `put ${i}`);
      await cluster.sleep(200);
    }
  });
}

compactingTest(
  "a user's deleted keys stay in the history until it needs their share",
  async (cluster) => {
    const { leader, sleep } = cluster;
    await twoWriters(cluster);
    assert.match(await fill(cluster, 1, (i) => put(leader, `${i}`, 40_000)), REFUSED);
    await leader.call(RPC.KV.DeleteRange, OWN, OWNER);
    await leader.call(RPC.KV.Put, { key: bytes("g") }, GUEST);
    await sleep(2000);
    assert.equal(leader.member.state.store.compactedRevision, -1);
    await put(leader, "new", 40_000);
    await sleep(2000);
    assert.equal(await put(leader, "new", 40_000), "ok");
  },
);
