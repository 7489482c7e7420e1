/**
 * Brings real members into states in which they refuse to serve or to send their data. Each
 * scenario reads the way out from `doctor`, takes it, and must end with members that accept writes
 * and have the same, expected data.
 *
 *   npm run suite -- ways-out [--only REGEXP]
 */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Diagnosis } from "../../../src/client/doctor/index.ts";
import { runCtl } from "../../../src/commands/quordctl/testkit.ts";
import { KV } from "../../lib/api.ts";
import { utlProgram } from "../../lib/binaries.ts";
import { Cluster } from "../../lib/cluster/cluster.ts";
import { readArguments, runCommand, say } from "../../lib/cluster/command.ts";
import type { ClusterNode } from "../../lib/cluster/node.ts";
import { equalHashes } from "../../lib/cluster/verdict.ts";
import { freshDir, run, startMember } from "../../lib/processes.ts";
import { eventually, until } from "../../lib/until.ts";

/** The values of the key `k` in three snapshots. The first is the one to keep. */
const VALUES = ["right", "wrong", "worse"] as const;
type Value = (typeof VALUES)[number];
/** The value of another key, which is long enough to be found in a file. */
const MARK = "the value that a disk damages";

interface Scenario {
  /** The snapshot from which each member is restored. */
  readonly members: readonly Value[];
  readonly flags?: readonly string[];
  /** A change of `flags` applies to the next start. */
  readonly run: (cluster: Cluster, first: ClusterNode, flags: string[]) => Promise<void>;
}

const SCENARIOS: Record<string, Scenario> = {
  "one member is outvoted": {
    members: ["right", "right", "wrong"],
    async run(cluster, first) {
      // The member may stop before it has told the others its client URL.
      await advice(first, "member", /client URL to `--endpoints`|until it is replaced/);
      const endpoint = cluster.nodes.map((node) => node.endpoint).join();
      await advice({ endpoint }, "damage", /member replace/);
      await replace(cluster, cluster.nodes[2]!);
    },
  },
  "three voters differ, and two are replaced": { members: VALUES, run: keepFirst },
  "two voters differ, and one is replaced": { members: ["right", "wrong"], run: keepFirst },
  "three voters differ, and one takes over": {
    members: VALUES,
    async run(cluster, first) {
      await advice(first, "comparison", /quordutl takeover/);
      for (const node of cluster.nodes) await node.stop();
      for (const node of cluster.nodes.splice(1)) node.close();
      await utl("takeover", first.dir);
      await restart(first);
      await cluster.promote(await cluster.add("quord", { name: "new", isLearner: true }));
    },
  },
  "the alarm CORRUPT names no member": {
    members: VALUES,
    flags: ["--corrupt-check-time=1s"],
    async run(cluster, first) {
      // The check compares at the leader's revision, and only that of the first exists on all.
      await cluster.lead(first);
      await advice(first, "alarm", /hashkv.*move-leader.*member replace.*alarm disarm/);
      await ctl(first, "endpoint", "hashkv", "--cluster");
      await keepFirst(cluster, first);
      await ctl(first, "alarm", "disarm");
    },
  },
  "the alarm NOSPACE is raised": {
    members: ["right"],
    flags: ["--quota-backend-bytes=4000000"],
    async run(_, first) {
      await assert.rejects(fill(first), /database space exceeded/);
      await advice(first, "alarm", /Delete keys.*compaction.*alarm disarm/);
      await ctl(first, "del", "--prefix", "large/");
      await ctl(first, "compaction", String((await first.status(30_000))!.header!.revision));
      await until(async () => (await first.status(30_000))!.dbSize < 3_000_000);
      await ctl(first, "alarm", "disarm");
    },
  },
  "memory is short": {
    members: ["right"],
    flags: ["--memory-limit-bytes=16000000"],
    async run(_, first, flags) {
      await assert.rejects(fill(first), /too many requests/);
      await advice(first, "memory", /--memory-limit-bytes/);
      flags.push("--memory-limit-bytes=1000000000");
      await restart(first);
    },
  },
  "one member of three is damaged": {
    members: ["right", "right", "right"],
    async run(cluster, first) {
      await cluster.serving();
      await damage(cluster.nodes[2]!);
      await advice(first, "damage", /member replace/);
      await replace(cluster, cluster.nodes[2]!);
    },
  },
  "all members are damaged, and a snapshot is left": {
    members: ["right", "right", "right"],
    async run(cluster, first) {
      await cluster.serving();
      await Promise.all(cluster.nodes.map(damage));
      await advice(first, "damage", /restore a backup or a snapshot/);
      await restore(cluster, this.members);
    },
  },
  "the last copy is damaged, and gives no snapshot": {
    members: ["right"],
    async run(_, first, flags) {
      await damage(first);
      const flag = await advice(first, "damage", /--accept-damage=\w+/);
      await assert.rejects(save(first));
      flags.push(flag);
      await restart(first);
      await ctl(first, "put", "mark", MARK);
      await save(first);
    },
  },
};

async function keepFirst(cluster: Cluster, first: ClusterNode): Promise<void> {
  await advice(first, "comparison", /snapshot save.*move-leader.*member replace/);
  for (const node of cluster.nodes) await save(node);
  await cluster.lead(first);
  for (const node of cluster.nodes.slice(1)) await replace(cluster, node);
}

/** Runs `member replace`, and starts the member empty when it has been added again. */
async function replace({ nodes }: Cluster, node: ClusterNode): Promise<void> {
  const first = nodes[0]!;
  await first.serving();
  const ids = async (): Promise<bigint[]> => (await first.members(false)).map(({ ID }) => ID);
  const before = await ids();
  const id = await eventually(
    async () => (await first.members()).find(({ name }) => name === node.name)!.ID,
  );
  const startEmpty = async (): Promise<void> => {
    await until(async () => (await ids()).some((one) => !before.includes(one)));
    await node.kill();
    node.forget();
    node.start("quord", { initialCluster: listOf(nodes), state: "existing" });
  };
  await Promise.all([ctl(first, "member", "replace", id.toString(16)), startEmpty()]);
}

/** Waits for a finding of this check, and returns the part of its advice that matches. */
async function advice(node: { endpoint: string }, check: string, wayOut: RegExp): Promise<string> {
  let next: string | undefined;
  await eventually(async () => {
    const { out } = await runCtl([`--endpoints=${node.endpoint}`, "doctor", "-w", "json"]);
    const { findings } = JSON.parse(String(out)) as Diagnosis;
    next = findings.find((finding) => finding.check === check)?.next.match(wayOut)?.[0];
    assert.ok(next, `doctor does not advise ${wayOut}: ${out}`);
  });
  return next!;
}

async function damage(node: ClusterNode): Promise<void> {
  await node.stop();
  const path = join(node.dir, "member", "snap", "db");
  writeFileSync(path, readFileSync(path, "latin1").replaceAll(MARK, MARK.toUpperCase()), "latin1");
  node.start("quord");
}

async function fill(node: ClusterNode): Promise<void> {
  for (let count = 0; count < 1_000; count++) {
    const request = { key: Buffer.from(`large/${count}`), value: Buffer.alloc(100_000) };
    await node.client.call(KV.method.put, request);
  }
}

async function restart(node: ClusterNode): Promise<void> {
  await node.stop();
  node.start("quord");
  await node.serving();
}

async function restore({ nodes }: Cluster, values: readonly Value[]): Promise<void> {
  for (const node of nodes) await node.kill();
  for (const [at, node] of nodes.entries()) {
    node.forget();
    const member = [`--name=${node.name}`, `--initial-advertise-peer-urls=${node.peerUrl}`];
    const flags = [`--data-dir=${node.dir}`, `--initial-cluster=${listOf(nodes)}`, ...member];
    await utl("snapshot", "restore", join(snapshots, values[at]!), ...flags);
  }
  for (const node of nodes) node.start("quord");
  await nodes[0]!.serving();
}

async function ctl({ endpoint }: { endpoint: string }, ...words: string[]): Promise<string> {
  const { status, out, err } = await runCtl([
    `--endpoints=${endpoint}`,
    "--command-timeout=20s",
    ...words,
  ]);
  assert.equal(status, 0, `${words.join(" ")}: ${err}`);
  return String(out);
}

async function utl(...words: string[]): Promise<void> {
  const { code, stderr } = await run(utlProgram("quord"), words);
  assert.equal(code, 0, stderr);
}

const save = (node: ClusterNode): Promise<string> =>
  ctl(node, "snapshot", "save", join(snapshots, node.name));

const listOf = (nodes: readonly ClusterNode[]): string =>
  nodes.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join();

async function saveSnapshots(): Promise<void> {
  const member = await startMember("quord");
  await ctl(member, "put", "mark", MARK);
  for (const value of VALUES) {
    await ctl(member, "put", "k", value);
    await ctl(member, "snapshot", "save", join(snapshots, value));
  }
  await member.kill();
}

async function runScenario(name: string, scenario: Scenario): Promise<string[]> {
  const flags = [...(scenario.flags ?? [])];
  const cluster = await Cluster.start({ programs: scenario.members.map(() => "quord"), flags });
  try {
    await restore(cluster, scenario.members);
    await scenario.run(cluster, cluster.nodes[0]!, flags);
    await cluster.serving();
    for (const node of cluster.nodes) {
      await ctl(node, "put", node.name, "serves");
      assert.equal(await ctl(node, "get", "k"), "k\nright\n");
    }
    say(`${name}: all serve, hash ${await equalHashes(cluster)}`);
    return [];
  } catch (error) {
    return [`${name}: ${(error as Error).stack}\n${cluster.logs(1_000)}`];
  } finally {
    await cluster.stop();
  }
}

const only = new RegExp(readArguments(["only"]).text("only") ?? "");
const snapshots = freshDir();
await runCommand("ways-out", async () => {
  await saveSnapshots();
  const problems: string[] = [];
  for (const [name, scenario] of Object.entries(SCENARIOS))
    if (only.test(name)) problems.push(...(await runScenario(name, scenario)));
  return problems;
});
