/** What warm members cost their disks and processors under the traffic of a small Kubernetes cluster. */
import { say } from "../../test/lib/cluster/command.ts";
import { type Memory, memoryMib } from "../../test/lib/memory.ts";
import { type Figures, printComparison, rowsOf } from "./comparison.ts";
import type { Outcome } from "./driver.ts";
import { type Contender, number, numbers } from "./options.ts";
import { MEMBERS, type Side, startSides, stopSides, together } from "./sides.ts";
import { countThreads, type ThreadWork } from "./threads.ts";
import type { DiskWork } from "./volume.ts";

const RATES = numbers("rate", [8, 80]);
/** Members count as warm after the calls of this many seconds. */
const WARM_SECONDS = 600;
const SETTLE_SECONDS = number("settle", 20);
const SECONDS = number("seconds", 120);

type Sample = Outcome & ThreadWork & DiskWork & { isEtcd: boolean; memory: readonly Memory[] };

const FIGURES: Figures<Sample> = {
  "block writes for a write and member": (s) => s.blockWrites / s.writes / MEMBERS,
  "flushes for a write and member": (s) => s.flushes / s.writes / MEMBERS,
  "KiB for a write and member": (s) => s.writtenKib / s.writes / MEMBERS,
  "CPU time, ms/s": (s) => s.cpuMs / s.seconds,
  "waits for a core, ms/s": (s) => s.queuedMs / s.seconds,
  "wake-ups for a call, all threads": (s) => s.wakeUps / s.calls,
  "wake-ups for a call, event loops": (s) => (s.isEtcd ? Number.NaN : s.loopWakeUps / s.calls),
  "p50, ms": (s) => s.medianMs,
  "p99, ms": (s) => s.p99Ms,
  "failed calls": (s) => s.failedCalls,
  "largest member, resident MiB": (s) => Math.max(...s.memory.map((one) => one.rss)),
  "largest member, anonymous MiB": (s) => Math.max(...s.memory.map((one) => one.anonymous)),
};

export async function cost(contenders: readonly Contender[]): Promise<void> {
  for (const rate of RATES) {
    const sides = await startSides(contenders, { rate });
    const warmCalls = number("warm", rate * WARM_SECONDS);
    await together(sides, { kind: "mix", calls: warmCalls });
    await together(sides, { kind: "forget" });
    for (const volume of sides.flatMap(({ volumes }) => volumes)) volume.sync();
    // Pauses between calls lead through code that the warm-up has not run.
    await together(sides, { kind: "traffic", seconds: SETTLE_SECONDS });
    say(`measuring ${rate} calls/s for ${SECONDS} s`);
    const samples = await Promise.all(sides.map(async (side) => [await measure(side)]));
    await stopSides(sides);
    printComparison(contenders, rowsOf(FIGURES, samples), [
      `${rate} calls/s for ${SECONDS} s, on three members of each program at the same time.`,
      `Before that, each cluster had ${warmCalls} such calls one after the other, a compaction,`,
      `and ${SETTLE_SECONDS} s of this load. CPU time, waits and wake-ups are those of all three.`,
    ]);
  }
}

async function measure({ program, cluster, volumes, driver }: Side): Promise<Sample> {
  const before = volumes.map((volume) => volume.work());
  const growth = (name: keyof DiskWork): number =>
    volumes.reduce((sum, volume, at) => sum + volume.work()[name] - before[at]![name], 0);
  const threadWork = countThreads(cluster);
  const outcome = await driver.take({ kind: "traffic", seconds: SECONDS });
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
