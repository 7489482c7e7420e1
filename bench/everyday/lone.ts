/** One client makes one call at a time, so its rate shows the latency of the whole way. */
import { say } from "../../test/lib/cluster/command.ts";
import { type Figures, printComparison, type Row, rowsOf } from "./comparison.ts";
import { type Outcome, rateOf } from "./driver.ts";
import { type Contender, number } from "./options.ts";
import { inTurn, MEMBERS, type Side, startSides, stopSides } from "./sides.ts";
import { countThreads, type ThreadWork } from "./threads.ts";

const WARM_CALLS = number("warm", 10_000);
const ROUNDS = number("rounds", 15);
const ROUND_SECONDS = number("seconds", 0.5);

const CALLS = [
  { label: "gets at a follower", kind: "get", isAtLeader: false },
  { label: "gets at the leader", kind: "get", isAtLeader: true },
  { label: "puts at a follower", kind: "put", isAtLeader: false },
  { label: "puts at the leader", kind: "put", isAtLeader: true },
] as const;

type Sample = Outcome & ThreadWork;

const FIGURES: Figures<Sample> = {
  "calls/s": rateOf,
  "CPU µs for a call": (s) => (s.cpuMs * 1000) / s.calls,
  "wake-ups for a call": (s) => s.wakeUps / s.calls,
};

export async function lone(contenders: readonly Contender[]): Promise<void> {
  const sides = await startSides(contenders);
  for (const call of CALLS) {
    await Promise.all(sides.map((side) => measure(side, call, { calls: WARM_CALLS })));
  }
  const rows: Row[] = [];
  for (const call of CALLS) {
    say(`measuring ${call.label}`);
    const round = (side: Side) => measure(side, call, { seconds: ROUND_SECONDS });
    rows.push(...rowsOf(FIGURES, await inTurn(sides, ROUNDS, round), `${call.label}: `));
  }
  await stopSides(sides);
  printComparison(contenders, rows, [
    "One client of three members makes linearizable gets or puts of 256 bytes, one at a time.",
    `Medians of ${ROUNDS} alternating rounds of ${ROUND_SECONDS} s, after ${WARM_CALLS} calls of each kind.`,
    "CPU time and wake-ups are those of all threads of the three members.",
  ]);
}

async function measure(
  { name, cluster, driver }: Side,
  { kind, isAtLeader }: (typeof CALLS)[number],
  length: { calls: number } | { seconds: number },
): Promise<Sample> {
  const leader = cluster.nodes.indexOf(await cluster.leader());
  const member = isAtLeader ? leader : (leader + 1) % MEMBERS;
  const threadWork = countThreads(cluster);
  const outcome = await driver.take({ kind, member, ...length });
  if (outcome.failedCalls > 0) say(`${name}: ${outcome.failedCalls} calls have failed`);
  return { ...outcome, ...threadWork() };
}
