/**
 * Tests with real old releases of etcd. quord refuses to join running clusters below 3.5, takes
 * over their stopped directories, and under `--max-cluster-version` gives a cluster back to 3.5 or
 * 3.6.
 *
 *   npm run suite -- old [--only REGEXP]
 */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { globSync, readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { makeConfig } from "../../../src/server/config/config.ts";
import { parseFlags } from "../../../src/server/config/flags.ts";
import { inspectDirectory } from "../../../src/server/data-dir/inspect.ts";
import { Cluster } from "../../lib/cluster/cluster.ts";
import { readArguments, runCommand, say, skip } from "../../lib/cluster/command.ts";
import { pathOf, type Program, ClusterNode } from "../../lib/cluster/node.ts";
import { equalHashes } from "../../lib/cluster/verdict.ts";
import { Auth, Cluster as ClusterApi, KV, Lease } from "../../lib/api.ts";
import { eventually } from "../../lib/until.ts";

/** Longer than a leader takes to compare versions again. */
const VERSION_LOOK_MS = 5_000;
/** After its first snapshot, a leader no longer has the entries that a new member needs. */
const SNAPSHOT_ENTRIES = 100;
const LEASE = { ID: 7n, TTL: 3600n };
const ROOT = { name: "root", password: "secret" };
/** Without the strict check, a change of members need not wait until all were connected for 5 s. */
const FLAGS = ["--strict-reconfig-check=false"];

const SCENARIOS: Readonly<Record<string, () => Promise<void>>> = {
  "a running cluster of 3.4 is refused": refuseRunning,
  "founders of 3.4 that start later are refused": refuseLateFounders,
  "a stopped cluster of 3.3 moves": () => moveStopped("etcd-3.3.25"),
  "a stopped cluster of 3.4 moves": () => moveStopped("etcd-3.4.23"),
  "a directory is inspected while 3.5 writes to it": inspectRunning,
  "held at 3.5, a cluster moves there and back": () => thereAndBack("etcd-3.5.16", "3.5"),
  "held at 3.6, a cluster moves there and back": () => thereAndBack("etcd-3.6", "3.6"),
};

/**
 * Checks that quord refuses a running old cluster, both on a member's directory and as a new
 * learner.
 */
async function refuseRunning(): Promise<void> {
  const cluster = await grown("etcd-3.4.23");
  const node = cluster.nodes[2]!;
  await node.stop();
  const before = digestOf(node);
  node.start("quord");
  await assert.rejects(node.serving(), /runs etcd 3.4/);
  assert.equal(digestOf(node), before);
  await restart([node], "etcd-3.4.23");
  await expectWhole(cluster, "3.4");
  await assert.rejects(cluster.add("quord", { name: "new", isLearner: true }), /runs etcd 3.4/);
  await write(cluster, 1);
  assert.equal(cluster.running().length, 3);
  await cluster.stop();
}

async function refuseLateFounders(): Promise<void> {
  const nodes: ClusterNode[] = [];
  for (const name of ["a", "b", "c"]) nodes.push(await ClusterNode.make({ name, flags: [] }));
  const [first, ...old] = nodes as [ClusterNode, ...ClusterNode[]];
  const initialCluster = nodes.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join();
  first.start("quord", { initialCluster, state: "new" });
  await eventually(() => fetch(`${first.peerUrl}/raft/probing`));
  for (const node of old) node.start("etcd-3.4.23", { initialCluster, state: "new" });
  await assert.rejects(first.serving(), /runs etcd 3.4/);
  for (const node of old) await node.serving();
  for (const node of nodes) await node.kill().then(() => node.close());
}

async function moveStopped(old: Program): Promise<void> {
  const cluster = await grown(old);
  await equalHashes(cluster);
  await restart(cluster.nodes, "quord");
  // The old log has the user's password in clear, which a new member could not apply.
  assert.equal(await replaceOldest(cluster, "quord"), "snapshot");
  await expectWhole(cluster, "3.7");
  await expectLogIn(cluster);
  await cluster.stop();
}

async function inspectRunning(): Promise<void> {
  const cluster = await grown("etcd-3.5.16", "--snapshot-count=10");
  const config = makeConfig(parseFlags([`--data-dir=${cluster.nodes[0]!.dir}`], {}));
  const done = new AbortController();
  const writing = (async () => {
    while (!done.signal.aborted) await write(cluster, 10);
  })();
  for (let round = 0; round < 10; round++) {
    const { refusals, corrections } = (await inspectDirectory(config))!;
    assert.deepEqual([refusals, corrections.length], [[], 2]);
  }
  done.abort();
  await writing;
  await cluster.stop();
}

async function thereAndBack(old: Program, version: string): Promise<void> {
  const cluster = await grown(old, `--snapshot-count=${SNAPSHOT_ENTRIES}`);
  const { nodes } = cluster;
  const step = async (text: string) => {
    await write(cluster, 1);
    await expectWhole(cluster, version);
    say(`  ${text}`);
  };
  // etcd only warns of this variable.
  process.env["ETCD_MAX_CLUSTER_VERSION"] = version;
  for (const node of nodes) await restart([node], "quord");
  await step("quord has all directories");
  assert.equal(await replaceOldest(cluster, old), "log");
  await step("etcd joined by the log");
  await cluster.lead(nodes[2]!);
  await write(cluster, SNAPSHOT_ENTRIES);
  assert.equal(await replaceOldest(cluster, "quord"), "snapshot");
  await step("quord joined by a snapshot of etcd");
  await cluster.lead(nodes[2]!);
  assert.equal(await replaceOldest(cluster, old), "snapshot");
  await step("etcd joined by a snapshot of quord");
  await restart(nodes, "quord");
  await nodes[0]!.client.call(Auth.method.userChangePassword, ROOT);
  await write(cluster, SNAPSHOT_ENTRIES + 1);
  await replaceOldest(cluster, "quord");
  await step("quord alone made snapshots and changed the members");
  delete process.env["ETCD_MAX_CLUSTER_VERSION"];
  await restart([nodes[0]!], "quord");
  await cluster.lead(nodes[0]!);
  await sleep(VERSION_LOOK_MS);
  await step("the version stays under a leader without the flag");
  await restart(nodes, old);
  await step("etcd has all directories again");
  await expectLogIn(cluster);
  await restart(nodes, "quord");
  await expectWhole(cluster, "3.7");
  await cluster.stop();
}

/** Three voters with a user and a lease. Two joined as learners, if the release has learners. */
async function grown(program: Program, ...flags: string[]): Promise<Cluster> {
  const programs = program === "etcd-3.3.25" ? [program, program, program] : [program];
  const cluster = await Cluster.start({ programs, flags: [...FLAGS, ...flags] });
  const { client } = cluster.nodes[0]!;
  await client.call(Lease.method.leaseGrant, LEASE);
  await client.call(KV.method.put, { key: Buffer.from("leased"), lease: LEASE.ID });
  while (cluster.nodes.length < 3) await join(cluster, program);
  await client.call(Auth.method.userAdd, ROOT);
  await client.call(Auth.method.userGrantRole, { user: "root", role: "root" });
  return cluster;
}

let joined = 0;

/** Adds a learner and promotes it. Resolves to the way in which it caught up. */
async function join(cluster: Cluster, program: Program): Promise<"log" | "snapshot"> {
  const node = await cluster.add(program, { name: `joined${++joined}`, isLearner: true });
  await cluster.promote(node);
  const metrics = await (await fetch(`http://${node.endpoint}/metrics`)).text();
  return /^etcd_snap_db_fsync_duration_seconds_count 0$/m.test(metrics) ? "log" : "snapshot";
}

async function replaceOldest(cluster: Cluster, program: Program): Promise<"log" | "snapshot"> {
  const way = await join(cluster, program);
  await cluster.remove(cluster.nodes[0]!);
  return way;
}

/** Stops all these nodes before the first starts again. */
async function restart(nodes: readonly ClusterNode[], program: Program): Promise<void> {
  for (const node of nodes) await node.stop();
  for (const node of nodes) node.start(program);
  for (const node of nodes) await node.serving();
}

async function write(cluster: Cluster, count: number): Promise<void> {
  const { client } = await cluster.leader();
  const put = () => eventually(() => client.call(KV.method.put, { key: Buffer.from("key") }));
  await Promise.all(Array.from({ length: count }, put));
}

/** Each member has the version, all nodes as voters, the user, the lease, and equal keys. */
async function expectWhole(cluster: Cluster, version: string): Promise<void> {
  const voters = cluster.nodes.map(({ name, peerUrl }) => [name, peerUrl, false]).sort();
  for (const { client, endpoint } of cluster.nodes) {
    await eventually(async () => {
      const page = await (await fetch(`http://${endpoint}/version`)).json();
      const { etcdcluster, storage = etcdcluster } = page as Record<string, string>;
      assert.deepEqual([etcdcluster, storage], [`${version}.0`, `${version}.0`]);
      const { members } = await client.call(ClusterApi.method.memberList, {});
      assert.deepEqual(
        members.map((one) => [one.name, one.peerURLs.join(), one.isLearner]).sort(),
        voters,
      );
      assert.deepEqual((await client.call(Auth.method.userList, {})).users, [ROOT.name]);
      const lease = await client.call(Lease.method.leaseTimeToLive, { ID: LEASE.ID, keys: true });
      assert.deepEqual([lease.grantedTTL, lease.keys.length], [LEASE.TTL, 1]);
    });
  }
  await equalHashes(cluster);
}

async function expectLogIn(cluster: Cluster): Promise<void> {
  const { client } = await cluster.leader();
  await client.call(Auth.method.authEnable, {});
  client.token = (await client.call(Auth.method.authenticate, ROOT)).token;
  await client.call(Auth.method.authDisable, {});
  client.token = undefined;
}

function digestOf({ dir }: ClusterNode): string {
  const hash = createHash("sha1");
  for (const path of globSync(`${dir}/member/*/*`).sort())
    hash.update(path).update(readFileSync(path));
  return hash.digest("hex");
}

const only = new RegExp(readArguments(["only"]).text("only") ?? "");
if (pathOf("etcd-3.6") === undefined) skip("etcd 3.6 was not built; run npm run interop");

await runCommand("old", async () => {
  for (const [name, play] of Object.entries(SCENARIOS)) {
    if (!only.test(name)) continue;
    say(name);
    await play();
  }
  return [];
});
