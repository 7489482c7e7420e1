/**
 * Runs `sim` without faults, and then with each kind of fault alone. Loading the sources costs more
 * than a seed does, so one process runs them all, and has V8 write a report after each kind.
 * `runs.ts` starts it, with the number of seeds as its argument.
 */
import assert from "node:assert/strict";
import { globSync, renameSync } from "node:fs";
import { join } from "node:path";
import { takeCoverage } from "node:v8";
import { drawChurnPlan } from "../sim/churn/plan.ts";
import { drawPlan, type Fault, type Plan } from "../sim/cluster/plan.ts";
import { run } from "../sim/cluster/run.ts";
import { drawDamagePlan, isDamage } from "../sim/damage/plan.ts";
import { drawProgressPlan } from "../sim/progress/plan.ts";
import { FAULT_SUFFIX, NO_FAULT } from "./runs.ts";

/** A plan of this length has about five faults. */
const PLAN_MS = 10_000;
/** The plans of so many seeds have every kind of fault. */
const SEEDS_OF_KINDS = 500;

const folder = process.env["NODE_V8_COVERAGE"]!;
const seedsUpTo = (length: number): number[] => Array.from({ length }, (_, i) => i + 1);

function allKinds(): Set<Fault["kind"]> {
  const plans = [drawPlan, drawChurnPlan, drawDamagePlan, drawProgressPlan].flatMap((draw) =>
    seedsUpTo(SEEDS_OF_KINDS).map((seed) => draw(seed)),
  );
  return new Set(plans.flatMap(({ faults }) => faults.map(({ kind }) => kind)));
}

async function measure(name: string, planOf: (seed: number) => Plan): Promise<void> {
  for (const seed of seedsUpTo(Number(process.argv[2]))) {
    const { violations } = await run(planOf(seed));
    assert.deepEqual(violations, [], `${name}, seed ${seed}: ${violations[0]}`);
  }
  // This also sets V8's counters back to zero.
  takeCoverage();
  const [report] = globSync("coverage-*", { cwd: folder });
  renameSync(join(folder, report!), join(folder, name + FAULT_SUFFIX));
}

await measure(NO_FAULT, (seed) => ({ ...drawPlan(seed, PLAN_MS, ["kill"]), faults: [] }));
for (const kind of allKinds()) {
  const draw = isDamage(kind) ? drawDamagePlan : drawPlan;
  await measure(kind, (seed) => draw(seed, PLAN_MS, [kind]));
}
