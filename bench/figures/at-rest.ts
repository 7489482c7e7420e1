/** What members cost without data and without load. */
import { execFile } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { ctlProgram, type Kind } from "../../test/lib/binaries.ts";
import { Cluster } from "../../test/lib/cluster/cluster.ts";
import type { ClusterNode } from "../../test/lib/cluster/node.ts";
import { cpuSeconds } from "../../test/lib/cpu.ts";
import { median } from "../../test/lib/figures.ts";
import { memoryMib } from "../../test/lib/memory.ts";
import { startMember } from "../../test/lib/processes.ts";
import { secondsOf } from "../lib/usage.ts";
import type { Round, Values } from "./results.ts";

/** An empty quord gives the memory of its start back after 20 to 30 s. */
const REST_MS = 35_000;
const COMMANDS = 9;
/** V8 compiles the code of a tick, and gives free memory back, in a member's first minute. */
const SETTLE_MS = 60_000;
const IDLE_MS = 32_000;

export async function firstStart(kind: Kind): Promise<Round> {
  const member = await startMember(kind, { isTimed: true });
  const seconds = (performance.now() - member.startedAt) / 1000;
  const start = { seconds, cpuSeconds: cpuSeconds(member.pid) };
  const args = [`--endpoints=${member.endpoint}`, "get", "key"];
  const gets: number[] = [];
  while (gets.length < COMMANDS) {
    gets.push(await secondsOf(() => promisify(execFile)(ctlProgram(kind), args)));
  }
  await member.kill();
  return { "first-start": start, ctl: { seconds: median(gets) } };
}

export async function emptyMember(kind: Kind, scale: number): Promise<Round> {
  const member = await startMember(kind);
  await sleep(REST_MS * scale);
  const { rss, anonymous } = memoryMib(member.pid);
  await member.kill();
  return { rest: { memoryMib: rss, heldMib: anonymous } };
}

export async function idleMembers(kind: Kind, scale: number): Promise<Round> {
  const cluster = await Cluster.start({ programs: [kind, kind, kind] });
  const leading = await cluster.leader();
  const following = cluster.nodes.find((node) => node !== leading)!;
  await sleep(SETTLE_MS * scale);
  const observe = async ({ pid }: ClusterNode): Promise<Values> => {
    const before = cpuSeconds(pid);
    const seconds = await secondsOf(() => sleep(IDLE_MS * scale));
    return { cpuMsPerSecond: ((cpuSeconds(pid) - before) * 1000) / seconds };
  };
  const [leader, follower] = await Promise.all([observe(leading), observe(following)]);
  await cluster.stop();
  return { leader, follower };
}
