/**
 * Runs in which whole members follow a members file, under the clients, faults and checks of all
 * other runs. `process.ts` gives the loops of `server/members-file` their ports, and `operator.ts`
 * edits the list. These runs always keep a quorum of disks, so each must end with the listed
 * members. Wrong names and files, lost quorums and a person's mistakes are in `../members-file`.
 */
import { Prng } from "../../../../src/common/base/index.ts";
import { drawFault, drawPlan, type Fault, PLAN_MS, type Plan } from "../cluster/plan.ts";
import { drawDamagePlan, isDamage } from "../damage/plan.ts";

/** Without faults, the founders have found each other and are ready by then. */
const FOUNDED_MS = 3000;
/** The mean time from one edit of the list, or one wipe, to the next. */
const CHANGE_MS = 3000;

const CHANGES = ["join", "join", "leave", "leave", "update", "wipe", "wipe", "wipe"] as const;

/** A machine loses its data at the time `at`, or as soon after it as the cluster can bear that. */
export interface Wipe {
  readonly at: number;
  readonly downMs: number;
  /** Whether the file with its id is left. */
  readonly keepsClaim: boolean;
}

export interface ListedPlan extends Plan {
  readonly wipes: readonly Wipe[];
}

export const isListed = (plan: Plan): plan is ListedPlan => "wipes" in plan;

/**
 * A third of the seeds damage members. Their list stays as it is and no disk is wiped, because
 * damage may be found at any later time, when the cluster could not bear it.
 */
export function drawListedPlan(
  seed: number,
  ms = PLAN_MS,
  kinds?: readonly Fault["kind"][],
): ListedPlan {
  const random = new Prng(seed ^ 0x115d);
  if (kinds?.some(isDamage) ?? random.oneIn(3)) {
    // The kind of damage goes by a remainder of the seed, and so does the choice of this plan.
    const drawn = drawDamagePlan(random.below(2 ** 30), ms, kinds);
    return { ...afterFounding(drawn), seed, wipes: [] };
  }
  const drawn = drawPlan(seed, ms, kinds);
  const plan = { ...(random.oneIn(4) ? drawn : afterFounding(drawn)), spares: 2 };
  const faults = [...plan.faults];
  const wipes: Wipe[] = [];
  for (let at = FOUNDED_MS; at < plan.ms; at += random.below(2 * CHANGE_MS)) {
    const kind = CHANGES[random.below(CHANGES.length)]!;
    if (kind !== "wipe") faults.push(drawFault(random, kind, plan.machines + plan.spares, at));
    else wipes.push({ at, downMs: 1 + random.below(2000), keepsClaim: random.oneIn(3) });
  }
  return { ...plan, faults: faults.toSorted((a, b) => a.at - b.at), wipes };
}

function afterFounding(plan: Plan): Plan {
  const faults = plan.faults.map((fault) => ({ ...fault, at: fault.at + FOUNDED_MS }));
  return { ...plan, ms: plan.ms + FOUNDED_MS, faults };
}
