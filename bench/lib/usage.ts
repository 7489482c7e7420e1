/** What work and clusters use: time, CPU time and memory. */
import { readFileSync } from "node:fs";
import type { Cluster } from "../../test/lib/cluster/cluster.ts";
import { cpuSeconds } from "../../test/lib/cpu.ts";
import { memoryMib } from "../../test/lib/memory.ts";

export async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const begun = performance.now();
  await work();
  return (performance.now() - begun) / 1000;
}

/** The CPU time of all members together, since their start. */
export function cpuSecondsOf({ nodes }: Cluster): number {
  return nodes.reduce((sum, { pid }) => sum + cpuSeconds(pid), 0);
}

/** The CPU time of a process's first thread, which runs Node's event loop. */
export function eventLoopSecondsOf(pid: number): number {
  const [nanoseconds] = readFileSync(`/proc/${pid}/task/${pid}/schedstat`, "latin1").split(" ");
  return Number(nanoseconds) / 1e9;
}

/** Returns a function that tells how much a counter of each process has grown from now on. */
export function growthOf(
  processes: readonly { readonly pid: number }[],
  counter: (pid: number) => number,
): () => number[] {
  const before = processes.map(({ pid }) => counter(pid));
  return () => processes.map(({ pid }, at) => counter(pid) - before[at]!);
}

/** The highest resident memory that any one member has had. */
export function peakMibOf({ nodes }: Cluster): number {
  return Math.max(...nodes.map(({ pid }) => memoryMib(pid).peak));
}
