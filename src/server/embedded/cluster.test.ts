import assert from "node:assert/strict";
import { test } from "node:test";
import { cluster, type TestMember } from "./index.ts";
import { post } from "./testkit.ts";

const put = ({ endpoint }: TestMember, lease = 0) =>
  post(endpoint, "kv/put", { key: btoa("a"), lease });

/** How often the key was written, by the member's own store. */
async function versionAt({ endpoint }: TestMember): Promise<number> {
  const { kvs } = await post(endpoint, "kv/range", { key: btoa("a"), serializable: true });
  return Number(kvs?.[0].version ?? 0);
}

test("another member leads after each kill, and a restarted one has all writes", async () => {
  await using servers = await cluster(3);
  for (let round = 1; round <= 10; round++) {
    const old = await servers.leader();
    await old.kill();
    assert.equal(old.isRunning, false);
    await assert.rejects(put(old));
    const next = await servers.leader();
    assert.equal((await post(next.endpoint, "maintenance/status")).leader, String(next.id));
    await put(next);
    await old.restart();
    assert.equal(await versionAt(old), round);
  }
});

test("after all members were killed, they can be restarted one by one", async () => {
  await using servers = await cluster(3);
  await put(servers.members[0]!);
  await servers.kill();
  await assert.rejects(servers.leader(), /no leader: only 0 of 3 members are running/);
  for (const member of servers.members) await member.restart();
  assert.deepEqual(await Promise.all(servers.members.map(versionAt)), [1, 1, 1]);
});

test("a member that is far behind gets a snapshot", async () => {
  const lines: string[] = [];
  const flags = ["--snapshot-count=5", "--snapshot-catchup-entries=1"];
  await using servers = await cluster(3, { flags, log: (line) => lines.push(line) });
  const behind = servers.members[0]!;
  await behind.kill();
  const leader = await servers.leader();
  for (let i = 0; i < 30; i++) await put(leader);
  await behind.restart();
  assert.equal(await versionAt(behind), 30);
  assert.match(lines.join("\n"), /"logger":"m1".*"applied snapshot"/);
  await behind.restart();
  assert.equal(await versionAt(behind), 30);
});

test("a push right after the leader's death expires a lease on all members", async () => {
  await using servers = await cluster(5);
  const old = await servers.leader();
  await post(old.endpoint, "lease/grant", { ID: 7, TTL: 3600 });
  await put(old, 7);
  await old.kill();
  const others = servers.members.filter(({ isRunning }) => isRunning);
  await servers.clock.advance(3_000_000);
  for (const { endpoint } of others) {
    const { TTL } = await post(endpoint, "lease/timetolive", { ID: 7 });
    assert.ok(TTL > 500 && TTL <= 601, TTL);
  }
  await servers.clock.advance(601_000);
  assert.deepEqual(await Promise.all(others.map(versionAt)), [0, 0, 0, 0]);
});

test("pushes fail no request that is under way, and cause no election", async () => {
  await using servers = await cluster(3);
  const term = async () => (await put(servers.members[0]!)).header.raft_term;
  const before = await term();
  const pushing = new AbortController();
  const clients = servers.members.map(async (member) => {
    while (!pushing.signal.aborted) {
      await Promise.all([put(member), post(member.endpoint, "kv/range", { key: btoa("a") })]);
    }
  });
  for (let i = 0; i < 3; i++) await servers.clock.advance(3_600_000);
  pushing.abort();
  await Promise.all(clients);
  assert.equal(await term(), before);
});

test("reset brings killed members back, and empties all", async () => {
  await using servers = await cluster(3);
  await put(servers.members[0]!);
  await Promise.all(servers.members.slice(1).map((member) => member.kill()));
  await servers.reset();
  assert.deepEqual(await Promise.all(servers.members.map(versionAt)), [0, 0, 0]);
});

test("a leader answers the request that removes it, and the others go on", async () => {
  await using servers = await cluster(3);
  const leader = await servers.leader();
  const request = { ID: String(leader.id) };
  const { members } = await post(leader.endpoint, "cluster/member/remove", request);
  assert.equal(members.length, 2);
  const next = await servers.leader();
  assert.notEqual(next, leader);
  await put(next);
});

test("a member that a client removes stops for good", async () => {
  await using servers = await cluster(3);
  const leader = await servers.leader();
  const removed = servers.members.find((member) => member !== leader)!;
  await post(leader.endpoint, "cluster/member/remove", { ID: String(removed.id) });
  await servers.reset();
  assert.equal(removed.isRunning, false);
  await assert.rejects(removed.restart(), /m\d was removed from the cluster/);
});
