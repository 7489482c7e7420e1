import { say } from "../../test/lib/cluster/command.ts";
import type { Part } from "./compare.ts";
import { type Figure, figuresOf, type Round, type Side } from "./results.ts";

/** Runs the rounds of a part, which quord and etcd begin in turn. Resolves to the medians. */
export async function measureRounds(
  name: string,
  part: Part,
  rounds: number,
  scale: number,
): Promise<Figure[]> {
  const all: Record<Side, Round[]> = { quord: [], rival: [] };
  for (let round = 1; round <= rounds; round++) {
    const { quord, rival } = await part.measure(scale, round % 2 === 1 ? "quord" : "rival");
    all.quord.push(quord);
    all.rival.push(rival);
    say(`${name}: round ${round} of ${rounds}`);
  }
  return figuresOf(all);
}
