import { Prng } from "../../../../src/common/base/index.ts";
import { HEALTH_MS } from "../../../../src/state/cluster/index.ts";
import type { Fault, Plan } from "../cluster/plan.ts";

/**
 * On a good network the replica has joined by then, unless the leader defragments. Younger clusters
 * refuse a new member.
 */
export const JOINED_MS = HEALTH_MS + 1500;

/**
 * Makes one of several founders a follower, and adds a machine for a replica, which clients use
 * like any other. The faults begin when it has joined, and a third of them hit it.
 */
export function withRoles(plan: Plan): Plan {
  if (plan.hasRoles) return plan;
  const random = new Prng(plan.seed ^ 0x401e);
  const replica = plan.machines + plan.spares;
  const aim = (fault: Fault): Fault => {
    if (!random.oneIn(3)) return fault;
    if (fault.kind === "cut") return { ...fault, [random.oneIn(2) ? "from" : "to"]: replica };
    return "who" in fault ? { ...fault, who: replica } : fault;
  };
  const faults = plan.faults.map((fault) => aim({ ...fault, at: fault.at + JOINED_MS }));
  return { ...plan, ms: plan.ms + JOINED_MS, faults, hasRoles: true };
}
