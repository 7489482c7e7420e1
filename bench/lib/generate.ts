/** Runs etcd's load generator against servers. Reads its output, and CPU times from the kernel. */
import { needPeer } from "../../test/lib/binaries.ts";
import { cpuSeconds } from "../../test/lib/cpu.ts";
import { run } from "../../test/lib/processes.ts";
import { generatorArgs, type Load, type Sample } from "./loads.ts";

/** All members of a cluster. */
export interface Target {
  readonly endpoints: readonly string[];
  readonly pids: readonly number[];
}

export async function generate(target: Target, load: Load, total: number): Promise<Sample> {
  const cpuOf = () => target.pids.reduce((sum, pid) => sum + cpuSeconds(pid), 0);
  const serverBefore = cpuOf();
  const args = [`--endpoints=${target.endpoints.join(",")}`, ...generatorArgs(load, total)];
  const ran = await run(needPeer("benchmark"), args, { timeoutMs: 300_000 });
  const serverCpu = cpuOf() - serverBefore;
  const figure = (pattern: RegExp) => Number(pattern.exec(ran.stdout)?.[1] ?? Number.NaN);
  const perSecond = figure(/Requests\/sec:\s+(\S+)/);
  if (ran.code !== 0 || ran.stdout.includes("Error distribution") || !(perSecond > 0)) {
    throw new Error(`${load.name} failed\n${ran.stdout}\n${ran.stderr.slice(-2_000)}`);
  }
  return {
    perSecond,
    p99Ms: figure(/ 99% in (\S+)/) * 1_000,
    cpuMicros: (serverCpu / total) * 1e6,
  };
}
