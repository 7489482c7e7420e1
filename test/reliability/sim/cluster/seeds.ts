import { drawChurnPlan } from "../churn/plan.ts";
import { drawDamagePlan } from "../damage/plan.ts";
import { drawListedPlan } from "../listed/plan.ts";
import { drawProgressPlan, drawTimedDamagePlan } from "../progress/plan.ts";
import { drawPlan } from "./plan.ts";

/** The kind of plan that a seed has, unless the command line asks for one. */
export function usualDrawerOf(seed: number): typeof drawDamagePlan {
  if (seed % 10 === 9) return drawListedPlan;
  if (seed % 10 === 7) return drawChurnPlan;
  if (seed % 15 === 10) return drawTimedDamagePlan;
  return seed % 5 === 0 ? drawProgressPlan : seed % 5 === 3 ? drawDamagePlan : drawPlan;
}
