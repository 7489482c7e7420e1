/** What work and clusters use: time, CPU time and memory. */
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

/** The highest resident memory that any one member has had. */
export function peakMibOf({ nodes }: Cluster): number {
  return Math.max(...nodes.map(({ pid }) => memoryMib(pid).peak));
}
