/**
 * Each member gets a part of a core: beside busy neighbours, or by the pauses of a container's CPU
 * limit. The members carry the traffic of a small Kubernetes cluster, lists, and a short lease.
 * Each program has its three members on a core of their own. A shortage lasts for two periods,
 * since V8 compiles most of a new member's code during the first.
 */
import assert from "node:assert/strict";
import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { type Kind, needPeer } from "../../test/lib/binaries.ts";
import { median } from "../../test/lib/figures.ts";
import { endWithUs, run } from "../../test/lib/processes.ts";
import { type Latencies, prepareTraffic, type Traffic } from "../lib/traffic.ts";
import type { Measure } from "./compare.ts";
import type { LoadName } from "./labels.ts";
import type { Values } from "./results.ts";

const PODS = 2000;
const PERIOD_SECONDS = 60;
const CORE: Readonly<Record<Kind, string>> = { quord: "0", etcd: "1" };
const LEASE_SECONDS = 5;
const LIST_PAUSE_MS = 2000;

type Shortage = { readonly neighbours: number } | { readonly limitCores: number };

export function littleCpu(load: LoadName, shortage: Shortage): Measure {
  return async (kind, scale) => ({ [load]: await measure(kind, shortage, PERIOD_SECONDS * scale) });
}

function start(program: string, args: readonly string[]): ChildProcess {
  const child = spawn(program, args, { stdio: "ignore" });
  endWithUs(child);
  return child;
}

/** Returns the neighbours that it has started. */
function impose(shortage: Shortage, { members }: Traffic, core: string): ChildProcess[] {
  for (const { pid } of members) execFileSync("taskset", ["-acp", core, `${pid}`]);
  if ("neighbours" in shortage) {
    const busy = ["-c", core, "sh", "-c", "while :; do :; done"];
    return Array.from({ length: shortage.neighbours }, () => start("taskset", busy));
  }
  for (const member of members) {
    assert.ok(member.limitCpu(shortage.limitCores), "a limit of CPU needs root");
  }
  return [];
}

async function etcdctl({ clientFlags }: Traffic, ...args: string[]): Promise<string> {
  const ran = await run(needPeer("etcdctl"), [...clientFlags, "--command-timeout=30s", ...args]);
  assert.equal(ran.code, 0, ran.stderr);
  return ran.stdout;
}

async function termOf(traffic: Traffic): Promise<number> {
  return JSON.parse(await etcdctl(traffic, "get", "absent", "-w", "json")).header.raft_term;
}

async function medianListMs(traffic: Traffic, periodSeconds: number): Promise<number> {
  const seconds: number[] = [];
  for (const end = performance.now() + periodSeconds * 1000; performance.now() < end; ) {
    seconds.push(await traffic.list());
    await sleep(LIST_PAUSE_MS);
  }
  return median(seconds) * 1000;
}

/** The latencies are those of the second period, except `firstListMs`. The counts are of both. */
async function measure(kind: Kind, shortage: Shortage, seconds: number): Promise<Values> {
  const traffic = await prepareTraffic(kind, PODS);
  const term = await termOf(traffic);
  const lease = (await etcdctl(traffic, "lease", "grant", `${LEASE_SECONDS}`)).split(" ")[1]!;
  const holder = start(needPeer("etcdctl"), [...traffic.clientFlags, "lease", "keep-alive", lease]);
  const neighbours = impose(shortage, traffic, CORE[kind]);
  const period = (): Promise<[Latencies, number]> =>
    Promise.all([traffic.run(seconds), medianListMs(traffic, seconds)]);
  const [first, firstListMs] = await period();
  const [second, listMs] = await period();
  const failedCalls = first.failedCalls + second.failedCalls;
  const elections = (await termOf(traffic)) - term;
  const isKept = (await etcdctl(traffic, "lease", "list")).includes(lease);
  for (const child of [holder, ...neighbours]) child.kill();
  await traffic.stop();
  const lostLeases = isKept ? 0 : 1;
  return { firstListMs, listMs, p99Ms: second.p99Ms, failedCalls, elections, lostLeases };
}
