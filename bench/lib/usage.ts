/** What work and clusters use: time, CPU time, memory, and I/O. */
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

/** The highest resident memory that any one member has had. */
export function peakMibOf({ nodes }: Cluster): number {
  return Math.max(...nodes.map(({ pid }) => memoryMib(pid).peak));
}

/**
 * The megabytes that a process has had written to disks, and those that it has read by system
 * calls, from files and sockets. See `io` in proc(5).
 */
export function ioMbOf(pid: number): { written: number; read: number } {
  const text = readFileSync(`/proc/${pid}/io`, "latin1");
  const mb = (name: string): number =>
    Number(new RegExp(`^${name}: (.+)`, "m").exec(text)![1]) / 1e6;
  return { written: mb("write_bytes"), read: mb("rchar") };
}
