/** The options and the tables of the part `disks`. */
import { type Figures, printComparison, rowsOf } from "./comparison.ts";
import { rateOf } from "./driver.ts";
import { type Disk, DISKS, measureDisks, type Plan, type Sample } from "./measure/disks.ts";
import { chosenDisks, number, refuse } from "./options.ts";
import type { Contender } from "./sides.ts";

const CHOSEN = chosenDisks.map(diskOf);
const WARM_CALLS = number("warm", DISKS.warmCalls);
const SECONDS = number("seconds", DISKS.seconds);
const CALLERS = number("callers", DISKS.callers);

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
  const rate = number("rate", DISKS.rate);
  const plan: Plan = { ...DISKS, rate, warmCalls: WARM_CALLS, seconds: SECONDS, callers: CALLERS };
  for await (const [label, samples] of measureDisks(contenders, CHOSEN, plan)) {
    printComparison(contenders, rowsOf(FIGURES, samples, `${label}: `), [
      `${rate} calls/s for ${SECONDS} s, on three members of each program at the same time.`,
      "Each minute has a compaction at 40 s. The highest steady rate is that of answered calls",
      `when ${CALLERS} callers never pause, over ${plan.flatOutSeconds} s after a run-up.`,
    ]);
  }
}

function diskOf(word: string): Disk<string> {
  const [, amount, unit] = /^([1-9]\d*)(iops|ms)$/.exec(word) ?? [];
  if (unit === "iops") return { label: `${amount} IOPS`, limits: { iops: Number(amount) } };
  if (unit === "ms") return { label: `${amount} ms a flush`, limits: { flushMs: Number(amount) } };
  return refuse(`--disk takes words like 100iops and 10ms, and has "${word}".`);
}
