import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { runUtl } from "../../../src/commands/quordutl/testkit.ts";
import { KV } from "../../lib/api.ts";
import { type Kind, peer, serverProgram, utlProgram } from "../../lib/binaries.ts";
import { Cluster } from "../../lib/cluster/cluster.ts";
import type { ClusterNode } from "../../lib/cluster/node.ts";
import { freshDir, run } from "../../lib/processes.ts";

const SNAPSHOT = join(import.meta.dirname, "../../data/etcd-3.7.3/snapshot.db");
const WITH_ETCD = { skip: !peer("etcd") };
const key = Buffer.from("k");

async function put(node: ClusterNode, value: string): Promise<bigint> {
  const { header } = await node.client.call(KV.method.put, { key, value: Buffer.from(value) });
  return header!.revision;
}

async function get(node: ClusterNode, revision = 0n): Promise<[string, bigint]> {
  const { kvs, header } = await node.client.call(KV.method.range, { key, revision });
  return [Buffer.from(kvs[0]!.value).toString(), header!.revision];
}

async function succeed(program: string, args: string[]): Promise<void> {
  const { code, stderr } = await run(program, args);
  assert.equal(code, 0, stderr);
}

test(
  "a forced cluster begins above its lost writes, for etcd and backups too",
  WITH_ETCD,
  async (t) => {
    const flags = ["--backend-batch-interval=1h"];
    const cluster = await Cluster.start({
      programs: ["quord", "quord", "quord"],
      node: (number) => ({ flags: number === 0 ? flags : [] }),
    });
    t.after(() => cluster.stop());
    const [survivor, ...others] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode];
    const backups = freshDir();
    const backUp = () =>
      succeed(serverProgram("quord"), [
        "backup",
        "--once",
        "--dial-timeout=1m",
        `--endpoints=${survivor.endpoint}`,
        `--to=${backups}`,
      ]);
    await cluster.lead(others[0]);
    await put(survivor, "backed up");
    await backUp();
    const kept = await put(survivor, "only in the log");
    await survivor.kill();
    const lost = await put(others[0], "lost");
    for (const node of cluster.nodes.splice(1)) await node.kill();

    flags.push("--force-new-cluster");
    survivor.start("quord");
    await survivor.serving();
    const [value, first] = await get(survivor);
    assert.deepEqual([value, first > lost], ["only in the log", true]);
    await assert.rejects(get(survivor, kept), /compacted/);
    await survivor.kill();
    survivor.start("quord");
    await survivor.serving();
    assert.equal(await put(survivor, "new"), first + 1n, "the flag that stays bumps only once");

    await backUp();
    const restore = ["backup", "restore", backups, "-w=json", `--data-dir=${freshDir()}`];
    const restored = await runUtl(restore);
    assert.equal(restored.status, 0, restored.err);
    assert.equal(JSON.parse(restored.out).revision, Number(first + 1n));

    // etcd reads the forced directory, and then sends it on.
    flags.length = 0;
    await survivor.stop();
    survivor.start("etcd");
    await survivor.serving();
    for (const program of ["quord", "etcd"] as const) {
      const joined = await cluster.add(program, { name: program });
      assert.deepEqual(await get(joined), ["new", first + 1n]);
    }
  },
);

async function restoreBy(kind: Kind, node: ClusterNode, cluster: Cluster, flags: string[] = []) {
  await node.kill();
  node.forget();
  await succeed(utlProgram(kind), [
    "snapshot",
    "restore",
    SNAPSHOT,
    `--data-dir=${node.dir}`,
    `--name=${node.name}`,
    `--initial-cluster=${cluster.joining.initialCluster}`,
    `--initial-advertise-peer-urls=${node.peerUrl}`,
    ...flags,
  ]);
}

/** Raises the revision of `SNAPSHOT` to 2,000,000,000. */
const BUMP = `--bump-revision=${2e9 - 145}`;

/** Three members, of which etcdutl restores the first, and quordutl the others. */
async function restoredApart(...flags: string[]): Promise<Cluster> {
  const cluster = await Cluster.start({ programs: ["quord", "quord", "quord"] });
  const [first, ...others] = cluster.nodes;
  await restoreBy("etcd", first!, cluster);
  for (const node of others) await restoreBy("quord", node, cluster, flags);
  for (const node of cluster.nodes) node.start("quord");
  return cluster;
}

test(
  "bumped members refuse one of etcdutl and say why, and a new etcd joins",
  WITH_ETCD,
  async (t) => {
    const cluster = await restoredApart(BUMP);
    t.after(() => cluster.stop());
    const [unbumped, bumped] = cluster.nodes as [ClusterNode, ClusterNode];
    await bumped.serving();
    assert.equal(await put(bumped, "new"), 2_000_000_001n);
    while (!/different files, flags or bumps.*one program/.test(unbumped.log)) await sleep(50);
    assert.equal((await unbumped.status())?.leader ?? 0n, 0n);
    await restoreBy("quord", unbumped, cluster, [BUMP]);
    unbumped.start("quord");
    await unbumped.serving();
    assert.deepEqual(await get(await cluster.add("etcd", { name: "m4" })), ["new", 2_000_000_001n]);
  },
);

test("members restored without a bump serve with one of etcdutl", WITH_ETCD, async (t) => {
  const cluster = await restoredApart("--bump-revision=0");
  t.after(() => cluster.stop());
  await cluster.serving();
  await put(cluster.nodes[0]!, "new");
  for (const node of cluster.nodes) assert.deepEqual(await get(node), ["new", 146n]);
});
