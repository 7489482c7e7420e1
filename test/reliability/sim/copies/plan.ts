import { Prng } from "../../../../src/common/base/index.ts";
import { drawPlan, type Plan } from "../cluster/plan.ts";

/**
 * What happens to a machine when disks are put back. "back": it restarts on its copy. "down" and
 * "cut off": it keeps its disk, and returns after `Copies.absentWrites`. "stays": it runs on.
 */
export type Fate = "back" | "down" | "cut off" | "stays";

/** The steps of a run in which machines go back to earlier copies of their disks, in their order. */
export interface Copies {
  /** The writes between the copies of two machines. */
  readonly writesApart: number;
  /** The restarts of the leader, and then the writes, that no copy has. */
  readonly lostElections: number;
  readonly lostWrites: number;
  /** Whether all logs get a snapshot record at the last lost write, which a restart begins with. */
  readonly cutsLogs: boolean;
  /** One for each voter, and the last for the replica if there is one. */
  readonly fates: readonly Fate[];
  /** The writes, and then the restarts of the leader, before the absent machines return. */
  readonly absentWrites: number;
  readonly absentElections: number;
}

/** These checks of etcd, which are off by default, would stop all writes or fail a start. */
export const UNCHECKED = { corruptCheckMs: 0, checksInitially: false };

/** A plan in which any subset of one, three or five voters and a replica goes back. */
export function drawCopiesPlan(seed: number): Plan {
  return copiesPlan(seed, drawCopies(seed));
}

/** Draws the steps, and the number of members unless it is given. */
export function drawCopies(seed: number, members?: number): Copies {
  const random = new Prng(seed ^ 0xc091);
  const oneOf = <T>(...choices: T[]): T => choices[random.below(choices.length)]!;
  const drawFate = (): Fate => (random.below(5) < 3 ? "back" : oneOf("down", "cut off", "stays"));
  return {
    writesApart: oneOf(0, 0, 3),
    lostElections: oneOf(0, 1, 1, 2),
    lostWrites: 1 + random.below(oneOf(3, 20, 100)),
    fates: Array.from({ length: members ?? oneOf(1, 3, 3, 5) + 1 }, drawFate),
    absentWrites: random.below(oneOf(3, 20, 100)),
    absentElections: oneOf(0, 0, 1),
    cutsLogs: random.oneIn(4),
  };
}

/** The plan for these steps. The seed decides the network and the members' settings. */
export function copiesPlan(seed: number, copies: Copies): Plan {
  const plan = drawPlan(seed, 0, [], copies.fates.length - 1);
  const settings = { ...plan.settings, ...UNCHECKED };
  return { ...plan, settings, hasRoles: true, copies };
}
