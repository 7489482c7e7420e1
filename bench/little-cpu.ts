/**
 * Each member gets a part of a core: beside busy neighbours, or by the pauses of a container's CPU
 * limit. The members carry the traffic of a small Kubernetes cluster, lists, and a short lease.
 * quord and etcd run at the same time, each with its three members on a core of their own. Each
 * shortage lasts for two periods, since V8 compiles most of a new member's code during the first.
 *
 *   npm run bench -- little-cpu [--pods 2000] [--seconds 60]
 */
import assert from "node:assert/strict";
import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { type Kind, needPeer } from "../test/lib/binaries.ts";
import { median } from "../test/lib/figures.ts";
import { endWithUs, run } from "../test/lib/processes.ts";
import { CORES, table, times } from "./lib/report.ts";
import { prepareTraffic, type Traffic } from "./lib/traffic.ts";

const { values: flags } = parseArgs({
  options: {
    pods: { type: "string", default: "2000" },
    seconds: { type: "string", default: "60" },
  },
});
const SECONDS = Number(flags.seconds);
const CORE: Readonly<Record<Kind, string>> = { quord: "0", etcd: "1" };
const LEASE_SECONDS = 5;
const LIST_PAUSE_MS = 2000;

interface Shortage {
  readonly by: "neighbours" | "pauses";
  /** A member gets one of this many parts of a core. */
  readonly parts: number;
}

/** The latencies are those of the second period, except `firstListMs`. The counts are of both. */
type Figures = Record<
  "firstListMs" | "listMs" | "p99Ms" | "failedCalls" | "elections" | "lostLeases",
  number
>;

function start(program: string, args: readonly string[]): ChildProcess {
  const child = spawn(program, args, { stdio: "ignore" });
  endWithUs(child);
  return child;
}

/** Returns the neighbours that it has started. */
function impose({ by, parts }: Shortage, { members }: Traffic, core: string): ChildProcess[] {
  for (const { pid } of members) execFileSync("taskset", ["-acp", core, `${pid}`]);
  if (by === "neighbours") {
    const busy = ["-c", core, "sh", "-c", "while :; do :; done"];
    return Array.from({ length: parts - 1 }, () => start("taskset", busy));
  }
  for (const member of members) assert.ok(member.limitCpu(1 / parts), "a limit of CPU needs root");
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

async function medianListMs(traffic: Traffic): Promise<number> {
  const seconds: number[] = [];
  for (const end = performance.now() + SECONDS * 1000; performance.now() < end; ) {
    seconds.push(await traffic.list());
    await sleep(LIST_PAUSE_MS);
  }
  return median(seconds) * 1000;
}

async function measure(kind: Kind, shortage: Shortage): Promise<Figures> {
  const traffic = await prepareTraffic(kind, Number(flags.pods));
  const term = await termOf(traffic);
  const lease = (await etcdctl(traffic, "lease", "grant", `${LEASE_SECONDS}`)).split(" ")[1]!;
  const holder = start(needPeer("etcdctl"), [...traffic.clientFlags, "lease", "keep-alive", lease]);
  const neighbours = impose(shortage, traffic, CORE[kind]);
  const [first, firstListMs] = await Promise.all([traffic.run(SECONDS), medianListMs(traffic)]);
  const [second, listMs] = await Promise.all([traffic.run(SECONDS), medianListMs(traffic)]);
  const failedCalls = first.failedCalls + second.failedCalls;
  const elections = (await termOf(traffic)) - term;
  const isKept = (await etcdctl(traffic, "lease", "list")).includes(lease);
  for (const child of [holder, ...neighbours]) child.kill();
  await traffic.stop();
  return { ...second, firstListMs, listMs, failedCalls, elections, lostLeases: isKept ? 0 : 1 };
}

async function compare(shortage: Shortage): Promise<string[]> {
  const [ours, theirs] = await Promise.all([measure("quord", shortage), measure("etcd", shortage)]);
  const both = (name: keyof Figures): string =>
    `${ours[name].toFixed(0)} / ${theirs[name].toFixed(0)}`;
  return [
    `1/${shortage.parts}, by ${shortage.by}`,
    ...(["firstListMs", "listMs"] as const).map(
      (name) => `${both(name)} = ${times(ours[name] / theirs[name])}`,
    ),
    ...(["p99Ms", "failedCalls", "elections", "lostLeases"] as const).map(both),
  ];
}

const rows: string[][] = [];
for (const by of ["neighbours", "pauses"] as const) {
  for (const parts of [2, 4, 10]) rows.push(await compare({ by, parts }));
}
console.log(`${flags.pods} pods on ${CORES}, quord / etcd\n`);
const head = ["part of a core", "list at first, ms", "list later, ms", "p99 later, ms", "failed"];
console.log(table([...head, "elections", "lost leases"], rows));
