import { Prng } from "../../../../src/common/base/index.ts";
import type { Plan } from "../cluster/plan.ts";
import { UNCHECKED } from "../copies/plan.ts";
import { withRoles } from "../roles/plan.ts";

/** How each feature changes a plan. `Plan` explains the fields. */
const FEATURES = {
  users: (plan) => ({ ...plan, hasUsers: true }),
  rollbacks: (plan) => ({ ...plan, hasRollbacks: true }),
  policies: (plan) => ({ ...plan, hasPolicy: true }),
  shares: (plan) => ({ ...plan, hasUsers: true, hasShares: true }),
  roles: withRoles,
  slowReads: (plan) => ({ ...plan, hasSlowReads: true }),
  slowProcessor: (plan) => ({ ...plan, hasSlowProcessor: true }),
  // Slices grow with the data, up to their length in production.
  backlog: (plan) => ({ ...plan, hasBacklog: true, sliceNanoseconds: 10 * plan.sliceNanoseconds }),
  copies: (plan) => ({
    ...plan,
    settings: { ...plan.settings, ...UNCHECKED },
    endsWithCopies: true,
  }),
  schemas: (plan) => ({ ...plan, hasSchema: true }),
  fullShare: (plan) => ({ ...plan, hasUsers: true, hasFullShare: true }),
  autoCompaction: (plan) => ({ ...plan, hasAutoCompaction: true }),
  repacking: (plan) => ({ ...plan, hasRepacking: true }),
  distance: (plan) => ({ ...plan, hasDistance: true }),
} as const satisfies Record<string, (plan: Plan) => Plan>;

export type Feature = keyof typeof FEATURES;

const ALL = Object.keys(FEATURES) as readonly Feature[];

/** Each feature comes with a third of the seeds, whatever else these have. */
export function drawFeatures(seed: number): Feature[] {
  const random = new Prng(seed ^ 0xfea7);
  return ALL.filter(() => random.oneIn(3));
}

/** Gives a plan exactly these features. Throws for an unknown name. */
export function withFeatures(plan: Plan, features: readonly Feature[]): Plan {
  const unknown = features.find((one) => !ALL.includes(one));
  if (unknown !== undefined) throw new Error(`there is no feature ${unknown}, but ${ALL}`);
  const bare: Plan = { ...plan, hasUsers: false, hasRollbacks: false, features };
  return features.reduce<Plan>((changed, one) => FEATURES[one](changed), bare);
}
