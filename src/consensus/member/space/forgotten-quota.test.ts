import assert from "node:assert/strict";
import {
  type Cluster,
  OWNER,
  ROOT,
  testWith,
} from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Server } from "../../../../test/reliability/sim/scripted/server.ts";
import { textToBytes } from "../../../common/base/index.ts";
import { api, RPC } from "../../../wire/proto/index.ts";
import { put, QUOTA_BYTES, QUOTA_FLAG, restart, write } from "./testkit.ts";

const TOO_SMALL = "--quota-backend-bytes is too small for the store; using a larger quota";
/** Stands for the default quota. */
const SMALL_FLAG = `--quota-backend-bytes=${QUOTA_BYTES / 2}`;
/** Like etcd, such a member stores no quota. */
const UNRECORDED_FLAGS = [QUOTA_FLAG, "--compact-on-low-space=false"];

const forgetful = testWith({ flags: [SMALL_FLAG] });

async function assertHistoryStays({ sleep }: Cluster, server: Server): Promise<void> {
  for (let i = 0; i < 3; i++) assert.equal(await put(server, "updated"), "ok");
  await sleep(2000);
  assert.equal(server.member.state.store.compactedRevision, -1);
  assert.notDeepEqual(server.logged(TOO_SMALL), []);
}

/** Makes the server answer its peers as etcd does. */
function hideQuota({ inbox }: Server): void {
  const { server, cluster, storage } = inbox.version();
  inbox.version = () => ({ server, cluster, storage });
}

/** Fills the store beyond the small quota, and adds a voter with that quota, which gets the log. */
async function fillAndJoin(cluster: Cluster): Promise<Server> {
  const { leader, sleep } = cluster;
  await write(cluster, 70);
  const joined = await cluster.join();
  await sleep(1000);
  await leader.call(RPC.Cluster.MemberPromote, { ID: joined.id });
  await sleep(1000);
  return joined;
}

for (const role of ["leader", "follower"] as const) {
  forgetful(
    `a ${role} that has joined etcd with a smaller quota costs no history`,
    async (cluster) => {
      const { leader } = cluster;
      await restart(leader, UNRECORDED_FLAGS);
      hideQuota(leader);
      const joined = await fillAndJoin(cluster);
      if (role === "leader") await leader.call(RPC.Maintenance.MoveLeader, { targetID: joined.id });
      await assertHistoryStays(cluster, joined);
    },
  );
}

testWith({ size: 3, flags: [QUOTA_FLAG] })(
  "a follower of etcd keeps its quota in a full store, also when it takes over",
  async (cluster) => {
    const { leader, follower, servers, sleep } = cluster;
    hideQuota(leader);
    for (let i = 0; follower.member.db.inUseBytes < 0.95 * QUOTA_BYTES; i++)
      assert.equal(await write(cluster, 1, () => `key ${i}`), 1);
    await sleep(1000);
    await leader.call(RPC.Maintenance.MoveLeader, { targetID: follower.id });
    await sleep(6000);
    for (const server of servers) {
      assert.equal(server.member.state.quota.bytesMax, QUOTA_BYTES);
      assert.deepEqual(server.logged(TOO_SMALL), []);
    }
    assert.ok((await write(cluster, 10, (i) => `more ${i}`)) < 10, "the quota holds");
  },
);

testWith({ size: 3, flags: [QUOTA_FLAG] })(
  "a follower enforces its quota under a leader of 2.0.0, which checks only its own clients",
  async ({ leader, follower, sleep }) => {
    const { quotaBytes: _, ...version } = leader.inbox.version();
    leader.inbox.version = () => version;
    let stored = 0;
    while (stored < 150 && (await put(follower, `key ${stored}`)) === "ok") {
      stored++;
      await sleep(200);
    }
    assert.ok(stored < 110, `the store has taken ${stored} % of its quota`);
  },
);

testWith({ size: 3, flags: [SMALL_FLAG, "--fair-shares"] })(
  "a follower of etcd takes no fair share of its own quota",
  async ({ leader, follower, enableAuth, sleep }) => {
    // Like etcd with a larger quota, the leader does not compact.
    Object.defineProperty(leader.member.state.quota, "ownBytes", { value: QUOTA_BYTES });
    hideQuota(leader);
    await enableAuth();
    // Shares apply only if several users may write.
    const perm = { permType: api.PERMISSION_TYPE.WRITE, key: textToBytes("guest") };
    await leader.call(RPC.Auth.RoleGrantPermission, { name: "guest", perm }, ROOT);
    await sleep(200);
    const request = { key: textToBytes("own/updated"), value: new Uint8Array(40_000) };
    for (let i = 0; i < 60; i++) {
      assert.equal(await follower.outcome(RPC.KV.Put, request, OWNER), "ok");
      await sleep(200);
    }
    assert.equal(follower.member.state.store.compactedRevision, -1);
  },
);

forgetful("the history outlasts the last member with the larger quota", async (cluster) => {
  const { leader, sleep } = cluster;
  await restart(leader, [QUOTA_FLAG]);
  const joined = await fillAndJoin(cluster);
  await leader.call(RPC.Maintenance.MoveLeader, { targetID: joined.id });
  await joined.put("written");
  await sleep(6000);
  await joined.call(RPC.Cluster.MemberRemove, { ID: leader.id });
  await assertHistoryStays(cluster, joined);
  await restart(joined, []);
  await assertHistoryStays(cluster, joined);
});

forgetful("a file of etcd that is a tenth above the quota costs no history", async (cluster) => {
  const { leader } = cluster;
  await restart(leader, UNRECORDED_FLAGS);
  await write(cluster, 58);
  await restart(leader, []);
  await assertHistoryStays(cluster, leader);
});

forgetful("nor does a file that has outgrown its stored quota under etcd", async (cluster) => {
  const { leader } = cluster;
  await write(cluster, 30);
  await restart(leader, UNRECORDED_FLAGS);
  await write(cluster, 50);
  await restart(leader, []);
  await assertHistoryStays(cluster, leader);
});
