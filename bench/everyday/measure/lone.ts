/** One client makes one call at a time, so its rate shows the latency of the whole way. */
import { say } from "../../../test/lib/cluster/command.ts";
import type { Outcome } from "../driver.ts";
import { type Contender, inTurn, MEMBERS, type Side, startSides, stopSides } from "../sides.ts";
import { countThreads, type ThreadWork } from "../threads.ts";

/** The default sizes. */
export const LONE = { warmCalls: 10_000, rounds: 15, roundSeconds: 0.5 } as const;

const CALLS = [
  { label: "gets at a follower", kind: "get", at: "follower" },
  { label: "gets at the leader", kind: "get", at: "leader" },
  { label: "puts at a follower", kind: "put", at: "follower" },
  { label: "puts at the leader", kind: "put", at: "leader" },
] as const;

type Call = (typeof CALLS)[number];
type Plan = Readonly<Record<keyof typeof LONE, number>>;

export type Sample = Outcome & ThreadWork;

/** For each kind of call, yields the samples of each contender. */
export async function* measureLone(
  contenders: readonly Contender[],
  { warmCalls, rounds, roundSeconds }: Plan,
): AsyncGenerator<[Call, Sample[][]]> {
  const sides = await startSides(contenders);
  for (const call of CALLS) {
    await Promise.all(sides.map((side) => measure(side, call, { calls: warmCalls })));
  }
  for (const call of CALLS) {
    say(`measuring ${call.label}`);
    const round = (side: Side) => measure(side, call, { seconds: roundSeconds });
    yield [call, await inTurn(sides, rounds, round)];
  }
  await stopSides(sides);
}

async function measure(
  { name, cluster, driver }: Side,
  { kind, at }: Call,
  length: { calls: number } | { seconds: number },
): Promise<Sample> {
  const leader = cluster.nodes.indexOf(await cluster.leader());
  const member = at === "leader" ? leader : (leader + 1) % MEMBERS;
  const threadWork = countThreads(cluster);
  const outcome = await driver.take({ kind, member, ...length });
  if (outcome.failedCalls > 0) say(`${name}: ${outcome.failedCalls} calls have failed`);
  return { ...outcome, ...threadWork() };
}
