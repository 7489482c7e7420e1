/** Latencies and the highest steady rate on cheap disks, which `throttle.ts` defines. */
import { existsSync } from "node:fs";
import { Maintenance } from "../../test/lib/api.ts";
import { say, skip } from "../../test/lib/cluster/command.ts";
import { type Figures, printComparison, rowsOf } from "./comparison.ts";
import { type Outcome, rateOf } from "./driver.ts";
import { type Contender, chosenDisks, number, refuse } from "./options.ts";
import { type Side, startSides, stopSides, together } from "./sides.ts";
import { SlowDisks } from "./slow-disks.ts";
import { countThreads, type ThreadWork } from "./threads.ts";
import type { Limits } from "./throttle.ts";

const DISKS = chosenDisks.map(diskOf);
const WARM_CALLS = number("warm", 3000);
const SECONDS = number("seconds", 60);
const CALLERS = number("callers", 64);
/** The first seconds fill the members' buffers. The others span several commits of the database. */
const FLAT_OUT = { uncountedSeconds: 5, seconds: 15 };

interface Sample {
  readonly paced: Outcome;
  readonly flatOut: Outcome & ThreadWork;
}

const FIGURES: Figures<Sample> = {
  "p50, ms": (s) => s.paced.medianMs,
  "p99, ms": (s) => s.paced.p99Ms,
  "failed calls": (s) => s.paced.failedCalls,
  "highest steady rate, calls/s": (s) => rateOf(s.flatOut),
  "p99 at that rate, ms": (s) => s.flatOut.p99Ms,
  "failed calls at that rate": (s) => s.flatOut.failedCalls,
  "CPU time at that rate, ms/s": (s) => s.flatOut.cpuMs / s.flatOut.seconds,
  "waits for a core at that rate, ms/s": (s) => s.flatOut.queuedMs / s.flatOut.seconds,
};

export async function disks(contenders: readonly Contender[]): Promise<void> {
  if (!existsSync("/dev/fuse")) skip("slow disks need FUSE");
  const rate = number("rate", 40);
  const slow = new SlowDisks();
  const sides = await startSides(contenders, { rate, beforeMount: (volume) => slow.add(volume) });
  await together(sides, { kind: "mix", calls: WARM_CALLS });
  for (const { label, limits } of DISKS) {
    await prepare(sides, rate);
    say(`measuring ${label}`);
    slow.limit(limits);
    const samples = await measure(sides);
    slow.limit({});
    printComparison(contenders, rowsOf(FIGURES, samples, `${label}: `), [
      `${rate} calls/s for ${SECONDS} s, on three members of each program at the same time.`,
      "Each minute has a compaction at 40 s. The highest steady rate is that of answered calls",
      `when ${CALLERS} callers never pause, over ${FLAT_OUT.seconds} s after a run-up.`,
    ]);
  }
  await stopSides(sides);
}

/** Leaves a compact store, with the revisions of one minute for the next compaction. */
async function prepare(sides: readonly Side[], rate: number): Promise<void> {
  await together(sides, { kind: "forget" });
  // Otherwise quord would shrink its file on the slow disk, during the measurement.
  const nodes = sides.flatMap(({ cluster }) => cluster.nodes);
  for (const { client } of nodes) await client.call(Maintenance.method.defragment, {});
  await together(sides, { kind: "mix", calls: 60 * rate, callers: 16 });
  await together(sides, { kind: "traffic", seconds: 2 });
  for (const volume of sides.flatMap(({ volumes }) => volumes)) volume.sync();
}

async function measure(sides: readonly Side[]): Promise<Sample[][]> {
  const paced = await together(sides, { kind: "traffic", seconds: SECONDS });
  const samples = sides.map(async ({ cluster, driver }, at) => {
    await driver.take({ kind: "mix", callers: CALLERS, seconds: FLAT_OUT.uncountedSeconds });
    const threadWork = countThreads(cluster);
    const flatOut = await driver.take({ kind: "mix", callers: CALLERS, seconds: FLAT_OUT.seconds });
    return [{ paced: paced[at]!, flatOut: { ...flatOut, ...threadWork() } }];
  });
  return Promise.all(samples);
}

function diskOf(word: string): { label: string; limits: Limits } {
  const [, amount, unit] = /^([1-9]\d*)(iops|ms)$/.exec(word) ?? [];
  if (unit === "iops") return { label: `${amount} IOPS`, limits: { iops: Number(amount) } };
  if (unit === "ms") return { label: `${amount} ms a flush`, limits: { flushMs: Number(amount) } };
  return refuse(`--disk takes words like 100iops and 10ms, and has "${word}".`);
}
