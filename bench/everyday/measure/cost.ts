/** What warm members cost their disks and processors under the traffic of a small Kubernetes cluster. */
import { say } from "../../../test/lib/cluster/command.ts";
import { type Memory, memoryMib } from "../../../test/lib/memory.ts";
import type { Outcome } from "../driver.ts";
import { type Contender, MEMBERS, type Side, startSides, stopSides, together } from "../sides.ts";
import { countThreads, type ThreadWork } from "../threads.ts";
import type { DiskWork } from "../volume.ts";

/** The default sizes. Members count as warm after the calls that `warmSeconds` would bring. */
export const COST = { rates: [8, 80], warmSeconds: 600, settleSeconds: 20, seconds: 120 } as const;

type Plan = Readonly<Record<"rate" | "warmCalls" | "settleSeconds" | "seconds", number>>;

export type Sample = Outcome &
  ThreadWork &
  DiskWork & { isEtcd: boolean; memory: readonly Memory[] };

/** Returns a list with one sample for each contender. */
export async function measureCost(
  contenders: readonly Contender[],
  { rate, warmCalls, settleSeconds, seconds }: Plan,
): Promise<Sample[][]> {
  const sides = await startSides(contenders, { rate });
  await together(sides, { kind: "mix", calls: warmCalls });
  await together(sides, { kind: "forget" });
  for (const volume of sides.flatMap(({ volumes }) => volumes)) volume.sync();
  // Pauses between calls lead through code that the warm-up has not run.
  await together(sides, { kind: "traffic", seconds: settleSeconds });
  say(`measuring ${rate} calls/s for ${seconds} s`);
  const samples = await Promise.all(sides.map(async (side) => [await measure(side, seconds)]));
  await stopSides(sides);
  return samples;
}

/** The work of one member's disk for one write of a client. */
export function perWrite(sample: Sample, work: keyof DiskWork): number {
  return sample[work] / sample.writes / MEMBERS;
}

async function measure(
  { program, cluster, volumes, driver }: Side,
  seconds: number,
): Promise<Sample> {
  const before = volumes.map((volume) => volume.work());
  const growth = (name: keyof DiskWork): number =>
    volumes.reduce((sum, volume, at) => sum + volume.work()[name] - before[at]![name], 0);
  const threadWork = countThreads(cluster);
  const outcome = await driver.take({ kind: "traffic", seconds });
  return {
    ...outcome,
    ...threadWork(),
    blockWrites: growth("blockWrites"),
    flushes: growth("flushes"),
    writtenKib: growth("writtenKib"),
    isEtcd: program === "etcd",
    memory: cluster.nodes.map(({ pid }) => memoryMib(pid)),
  };
}
