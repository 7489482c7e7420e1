import assert from "node:assert/strict";
import { type Cluster, testWith } from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Server } from "../../../../test/reliability/sim/scripted/server.ts";
import { RPC } from "../../../wire/proto/index.ts";
import { compact, put, QUOTA_BYTES, QUOTA_FLAG, restart, write } from "./testkit.ts";

const TOO_SMALL = "--quota-backend-bytes is too small for the store; using a larger quota";
const SMALL_BYTES = QUOTA_BYTES / 4;
const SMALL_FLAG = `--quota-backend-bytes=${SMALL_BYTES}`;

const single = testWith({ flags: [QUOTA_FLAG] });
const three = testWith({ size: 3, flags: [QUOTA_FLAG] });

const quotaOf = async (server: Server): Promise<number> =>
  (await server.call(RPC.Maintenance.Status, {})).dbSizeQuota;

async function assertHarmless({ sleep }: Cluster, server: Server): Promise<void> {
  assert.equal(await put(server, "updated"), "ok");
  await sleep(2000);
  const { store, alarms } = server.member.state;
  assert.deepEqual([store.compactedRevision, alarms.hasNoSpace], [-1, false]);
  assert.equal(server.logged(TOO_SMALL).at(-1)?.["quota-size-bytes"], QUOTA_BYTES);
  assert.equal(await quotaOf(server), QUOTA_BYTES);
}

single("a smaller quota takes effect only when the store fits", async (cluster) => {
  const { leader, sleep } = cluster;
  await write(cluster, 40);
  for (let start = 0; start < 2; start++) {
    await restart(leader, [SMALL_FLAG]);
    await assertHarmless(cluster, leader);
  }
  await compact(leader, true);
  await leader.put("small");
  await sleep(1000);
  assert.equal(await quotaOf(leader), SMALL_BYTES);
  assert.equal(await write(cluster, 40), 40);
  assert.ok(leader.member.db.inUseBytes < SMALL_BYTES);
});

single("a file without a stored quota is not compacted to a far smaller one", async (cluster) => {
  const { leader } = cluster;
  await restart(leader, ["--compact-on-low-space=false"]);
  await write(cluster, 40);
  await restart(leader, [SMALL_FLAG]);
  assert.equal(await write(cluster, 3), 3);
  assert.equal(leader.member.state.store.compactedRevision, -1);
});

for (const role of ["leader", "follower"] as const) {
  three(`a ${role} with a smaller quota goes by that of the others`, async (cluster) => {
    const { follower: small } = cluster;
    await restart(small, [SMALL_FLAG]);
    await cluster.sleep(1000);
    if (role === "leader")
      await cluster.leader.call(RPC.Maintenance.MoveLeader, { targetID: small.id });
    await write(cluster, 40);
    await assertHarmless(cluster, small);
  });
}

for (const role of [undefined, "replica"] as const) {
  testWith({ flags: [SMALL_FLAG] })(
    `a ${role ?? "voter"} that joins with a smaller quota costs no history`,
    async (cluster) => {
      const { leader } = cluster;
      await restart(leader, [QUOTA_FLAG]);
      await write(cluster, 40);
      const joined = await cluster.join(role);
      await cluster.sleep(1000);
      if (role === undefined) await leader.call(RPC.Cluster.MemberPromote, { ID: joined.id });
      await cluster.sleep(100);
      await assertHarmless(cluster, joined);
    },
  );
}

three("a quota that all members have lowered takes effect", async (cluster) => {
  const { servers, sleep } = cluster;
  await write(cluster, 40);
  for (const server of servers) await restart(server, [SMALL_FLAG]);
  await assertHarmless(cluster, servers[0]!);
  await compact(cluster.leader, true);
  await cluster.leader.put("small");
  await sleep(7000);
  assert.deepEqual(await Promise.all(servers.map(quotaOf)), Array(3).fill(SMALL_BYTES));
});
