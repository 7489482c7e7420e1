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
  // The next ones set flags of the members. `configOf` and their clients ask `hasFeature`.
  noPreVote: (plan) => plan,
  checkpoints: (plan) => plan,
  mixedFlags: (plan) => plan,
  quota: (plan) => plan,
} as const satisfies Record<string, (plan: Plan) => Plan>;

export type Feature = keyof typeof FEATURES;

const ALL = Object.keys(FEATURES) as readonly Feature[];

/** CI runs the seeds up to this one. */
export const SAMPLE_SEEDS = 10;
/** So few seeds cannot leave it to chance whether these features meet elections and crashes. */
const IN_SAMPLE: Partial<Record<Feature, readonly number[]>> = {
  noPreVote: [2, 4, 7, 9],
  checkpoints: [1, 3, 4, 6, 8, 9, 10],
  mixedFlags: [1, 3, 7, 8, 10],
  quota: [2, 4, 9],
};

/** The bounds of `Progress` are not promised with these features. */
const UNTIMED: ReadonlySet<Feature> = new Set(["noPreVote", "quota"]);

/** Each feature comes with a third of the seeds, whatever else these have. */
export function drawFeatures(seed: number): Feature[] {
  const random = new Prng(seed ^ 0xfea7);
  const fixed = seed <= SAMPLE_SEEDS ? IN_SAMPLE : {};
  return ALL.filter((feature) => fixed[feature]?.includes(seed) ?? random.oneIn(3));
}

export function hasFeature(plan: Plan, feature: Feature): boolean {
  return plan.features?.includes(feature) === true;
}

/** Gives a plan exactly those of the features that it can have. Throws for an unknown name. */
export function withFeatures(plan: Plan, wanted: readonly Feature[]): Plan {
  const features = wanted.filter((one) => !(plan.checksProgress && UNTIMED.has(one)));
  const unknown = features.find((one) => !ALL.includes(one));
  if (unknown !== undefined) throw new Error(`there is no feature ${unknown}, but ${ALL}`);
  const bare: Plan = { ...plan, hasUsers: false, hasRollbacks: false, features };
  return features.reduce<Plan>((changed, one) => FEATURES[one](changed), bare);
}
