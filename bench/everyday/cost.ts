/** The options and the table of the part `cost`. */
import { type Figures, printComparison, rowsOf } from "./comparison.ts";
import { COST, measureCost, perWrite, type Sample } from "./measure/cost.ts";
import { number, numbers } from "./options.ts";
import type { Contender } from "./sides.ts";

const RATES = numbers("rate", COST.rates);
const SETTLE_SECONDS = number("settle", COST.settleSeconds);
const SECONDS = number("seconds", COST.seconds);

const FIGURES: Figures<Sample> = {
  "block writes for a write and member": (s) => perWrite(s, "blockWrites"),
  "flushes for a write and member": (s) => perWrite(s, "flushes"),
  "KiB for a write and member": (s) => perWrite(s, "writtenKib"),
  "CPU time, ms/s": (s) => s.cpuMs / s.seconds,
  "busiest event loop, ms/s": (s) => (s.isEtcd ? Number.NaN : s.busiestLoopMs / s.seconds),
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
    const warmCalls = number("warm", rate * COST.warmSeconds);
    const plan = { rate, warmCalls, settleSeconds: SETTLE_SECONDS, seconds: SECONDS };
    const samples = await measureCost(contenders, plan);
    printComparison(contenders, rowsOf(FIGURES, samples), [
      `${rate} calls/s for ${SECONDS} s, on three members of each program at the same time.`,
      `Before that, each cluster had ${warmCalls} such calls one after the other, a compaction,`,
      `and ${SETTLE_SECONDS} s of this load. CPU time, waits and wake-ups are those of all three.`,
    ]);
  }
}
