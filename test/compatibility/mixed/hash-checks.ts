/**
 * Checks that a member with a modified page file is detected: at its start, by the leader's
 * periodic check, and by the hashes of compactions. Also checks that no healthy member gets an
 * alarm. The member and the leader run different programs; etcd's suite `e2e` has quord alone.
 */
import { closeSync, openSync, readFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { KV, Maintenance } from "../../lib/api.ts";
import { Cluster } from "../../lib/cluster/cluster.ts";
import { say } from "../../lib/cluster/command.ts";
import { Load } from "../../lib/cluster/load.ts";
import type { Program, ClusterNode } from "../../lib/cluster/node.ts";
import { judge } from "../../lib/cluster/verdict.ts";

const VALUE = "the value as it was written";
const FOUND_MS_MAX = 60_000;
/** Seconds of load, with a compaction after each. */
const CALM_ROUNDS = 12;

/** Where quord has its checksum in each meta page, and etcd has zeros. */
const CHECKSUM = { offset: 80, bytes: 432 };

/** Changes one byte of a value in the page file, and leaves no checksum that would show it. */
function change(node: ClusterNode): void {
  const path = join(node.dir, "member", "snap", "db");
  const bytes = readFileSync(path);
  const fd = openSync(path, "r+");
  let count = 0;
  for (let at = bytes.indexOf(VALUE); at >= 0; at = bytes.indexOf(VALUE, at + 1), count++) {
    writeSync(fd, Buffer.from("T"), 0, 1, at);
  }
  for (const page of [0, 4096]) {
    writeSync(fd, new Uint8Array(CHECKSUM.bytes), 0, CHECKSUM.bytes, page + CHECKSUM.offset);
  }
  closeSync(fd);
  if (count === 0) throw new Error(`the value is not in ${path}`);
}

async function write(node: ClusterNode): Promise<bigint> {
  const value = Buffer.from(VALUE);
  for (let i = 0; i < 20; i++) {
    await node.client.call(KV.method.put, { key: Buffer.from(`key/${i}`), value });
  }
  const last = await node.client.call(KV.method.put, { key: Buffer.from("key/0"), value });
  // Waits until all writes are in the page files.
  await sleep(500);
  return last.header!.revision;
}

/** Waits for a CORRUPT alarm, and returns the members that have one. Rejects if none is raised. */
async function alarmed(node: ClusterNode): Promise<bigint[]> {
  const until = performance.now() + FOUND_MS_MAX;
  for (;;) {
    // With its defaults the request asks for all alarms.
    const { alarms } = await node.client.call(Maintenance.method.alarm, {});
    if (alarms.length > 0) return alarms.map(({ memberID }) => memberID);
    if (performance.now() > until) throw new Error("there is no alarm");
    await sleep(200);
  }
}

/** Waits for a status, because an outvoted member of quord answers no read. */
async function started(node: ClusterNode): Promise<void> {
  const until = performance.now() + FOUND_MS_MAX;
  while ((await node.status()) === undefined) {
    if (performance.now() > until) throw new Error(`${node.name} does not start`);
    await sleep(50);
  }
}

async function idOf(node: ClusterNode): Promise<bigint> {
  return (await node.status(5_000))!.header!.memberId;
}

type Way = "at the start" | "every so often" | "by compactions";

const FLAGS: Readonly<Record<Way, readonly string[]>> = {
  "at the start": ["--feature-gates", "InitialCorruptCheck=true"],
  "every so often": ["--corrupt-check-time", "1s"],
  "by compactions": ["--feature-gates", "CompactHashCheck=true", "--compact-hash-check-time", "1s"],
};

async function findOut(way: Way, programs: readonly Program[]): Promise<string[]> {
  const cluster = await Cluster.start({ programs, flags: FLAGS[way] });
  const [leader, , damaged] = cluster.nodes as [ClusterNode, ClusterNode, ClusterNode];
  try {
    await cluster.lead(leader);
    const id = await idOf(damaged);
    const revision = await write(leader);
    // This read makes a slow member apply all writes before it stops.
    await damaged.serving();
    await damaged.stop();
    change(damaged);
    damaged.start(damaged.program);
    if (way === "at the start") return await refuses(damaged);
    await started(damaged);
    await cluster.lead(leader);
    if (way === "by compactions") await leader.client.call(KV.method.compact, { revision });
    const found = await alarmed(leader);
    if (found.length === 1 && found[0] === id) return [];
    return [`${way}: the alarm is for ${found.join(", ")}, not ${id}`];
  } catch (error) {
    return [`${way}: ${(error as Error).message}\n${cluster.logs()}`];
  } finally {
    await cluster.stop();
  }
}

/** Checks that heavy writing and compacting raises no false alarm. */
async function accuseNobody(programs: readonly Program[]): Promise<string[]> {
  const flags = ["--feature-gates", "CompactHashCheck=true", "--compact-hash-check-time", "1s"];
  const cluster = await Cluster.start({
    programs,
    flags: [...flags, "--corrupt-check-time", "1s"],
  });
  const [leader] = cluster.nodes as [ClusterNode];
  try {
    await cluster.lead(leader);
    const load = new Load({ nodes: () => cluster.running(), seed: 1, perSecond: 400 });
    load.start();
    for (let left = CALM_ROUNDS; left > 0; left--) {
      await sleep(1_000);
      const revision = BigInt(Math.max(1, Math.min(load.revision - 50, load.watchedRevision)));
      await leader.client.call(KV.method.compact, { revision }).catch(() => {});
    }
    const { alarms } = await leader.client.call(Maintenance.method.alarm, {});
    return [...(await judge(cluster, load)), ...alarms.map(({ memberID }) => `alarm ${memberID}`)];
  } catch (error) {
    return [`${(error as Error).message}\n${cluster.logs()}`];
  } finally {
    await cluster.stop();
  }
}

async function refuses(node: ClusterNode): Promise<string[]> {
  const until = performance.now() + FOUND_MS_MAX;
  while (node.isRunning && performance.now() < until) await sleep(50);
  if (node.isRunning) return ["at the start: it serves"];
  const wanted = ["found different hash values from remote peer", "found data inconsistency"];
  return wanted
    .filter((text) => !node.log.includes(text))
    .map((text) => `it does not say: ${text}`);
}

export async function hashChecks(): Promise<string[]> {
  const problems: string[] = [];
  for (const [leader, other] of [
    ["quord", "etcd"],
    ["etcd", "quord"],
  ] as const) {
    const accused = await accuseNobody([leader, leader, other]);
    say(`nobody damaged, ${leader} leads and ${other} follows: ${accused.length} problems`);
    problems.push(...accused);
    for (const way of Object.keys(FLAGS) as Way[]) {
      const found = await findOut(way, [leader, leader, other]);
      say(`${other} damaged, found out ${way} by ${leader}: ${found.length === 0 ? "yes" : "no"}`);
      problems.push(...found);
    }
  }
  return problems;
}
