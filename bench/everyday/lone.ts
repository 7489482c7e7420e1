/** The options and the table of the part `lone`. */
import { type Figures, printComparison, type Row, rowsOf } from "./comparison.ts";
import { rateOf } from "./driver.ts";
import { LONE, measureLone, type Sample } from "./measure/lone.ts";
import { number } from "./options.ts";
import type { Contender } from "./sides.ts";

const WARM_CALLS = number("warm", LONE.warmCalls);
const ROUNDS = number("rounds", LONE.rounds);
const ROUND_SECONDS = number("seconds", LONE.roundSeconds);

const FIGURES: Figures<Sample> = {
  "calls/s": rateOf,
  "CPU µs for a call": (s) => (s.cpuMs * 1000) / s.calls,
  "wake-ups for a call": (s) => s.wakeUps / s.calls,
};

export async function lone(contenders: readonly Contender[]): Promise<void> {
  const plan = { warmCalls: WARM_CALLS, rounds: ROUNDS, roundSeconds: ROUND_SECONDS };
  const rows: Row[] = [];
  for await (const [{ label }, samples] of measureLone(contenders, plan)) {
    rows.push(...rowsOf(FIGURES, samples, `${label}: `));
  }
  printComparison(contenders, rows, [
    "One client of three members makes linearizable gets or puts of 256 bytes, one at a time.",
    `Medians of ${ROUNDS} alternating rounds of ${ROUND_SECONDS} s, after ${WARM_CALLS} calls of each kind.`,
    "CPU time and wake-ups are those of all threads of the three members.",
  ]);
}
