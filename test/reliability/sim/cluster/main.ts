/**
 * A whole cluster in one process, under one seed.
 *
 *   npm run suite -- sim                          200 seeds of 20 simulated seconds
 *   npm run suite -- sim --seeds 5000 --from 1    as many as you like
 *   npm run suite -- sim --seed 7                 one seed again; --trace FILE keeps all of it
 *   npm run suite -- sim --seed 7 --shrink        the smallest plan that still fails, as a trace
 *   npm run suite -- sim --features users,roles   these features, in place of the drawn ones
 *   npm run suite -- sim --progress               only seeds in which calls must finish in time
 *   npm run suite -- sim --damage                 only seeds in which members are damaged
 *   npm run suite -- sim --progress --damage      only seeds with both
 *   npm run suite -- sim --churn                  only seeds in which the members keep changing
 *   npm run suite -- sim --listed                 only seeds in which members follow a members file
 *   npm run suite -- sim --copies                 members go back to earlier copies of their disks
 *   npm run suite -- sim --planted [NAME ...]     finds each of the bugs in plants.ts
 */
import { readFileSync, writeFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { drawPlan, type Fault, PLAN_MS, type Plan } from "./plan.ts";
import { drawChurnPlan } from "../churn/plan.ts";
import { drawCopiesPlan } from "../copies/plan.ts";
import { runCopies } from "../copies/run.ts";
import { drawDamagePlan, isDamage } from "../damage/plan.ts";
import { drawFeatures, type Feature, withFeatures } from "../features/plan.ts";
import { drawListedPlan, isListed } from "../listed/plan.ts";
import { findPlants } from "../planted/planted.ts";
import { drawProgressPlan, drawTimedDamagePlan } from "../progress/plan.ts";
import { spread } from "./processes.ts";
import { run } from "./run.ts";
import { usualDrawerOf } from "./seeds.ts";
import { readable, shrink } from "./shrink.ts";

const { values, positionals } = parseArgs({
  options: {
    seed: { type: "string" },
    seeds: { type: "string", default: "200" },
    from: { type: "string", default: "1" },
    jobs: { type: "string", default: "2" },
    trace: { type: "string" },
    /** Runs a plan that `--shrink` wrote. */
    plan: { type: "string" },
    shrink: { type: "boolean", default: false },
    /** Stops at the first violation. */
    first: { type: "boolean", default: false },
    planted: { type: "boolean", default: false },
    machines: { type: "string" },
    /** Causes only these faults, but often. */
    kinds: { type: "string" },
    /** Checks progress with each seed. Without `--kinds`, each fifth seed does anyway. */
    progress: { type: "boolean", default: false },
    /** Damages members with each seed. Without `--kinds`, another fifth of the seeds does anyway. */
    damage: { type: "boolean", default: false },
    /** Changes the members all the time. Without `--kinds`, each tenth seed does anyway. */
    churn: { type: "boolean", default: false },
    /** Gives the members a members file. Without `--kinds`, each tenth seed does anyway. */
    listed: { type: "boolean", default: false },
    /** Puts disks back with each seed, and causes no other faults. */
    copies: { type: "boolean", default: false },
    /** Names of `features/plan.ts`. Without them and without `--kinds`, each seed draws its own. */
    features: { type: "string" },
    /** The simulated time in which faults happen. By default 20, and 40 with `--kinds`. */
    seconds: { type: "string" },
  },
  allowPositionals: true,
});

/** The options that shape the plan of a seed. */
const OF_PLAN = [
  "progress",
  "damage",
  "churn",
  "listed",
  "copies",
  "features",
  "kinds",
  "machines",
  "seconds",
] as const;

function planOf(seed: number): Plan {
  if (values.copies) return drawCopiesPlan(seed);
  const kinds = values.kinds?.split(",") as Fault["kind"][] | undefined;
  // Shorter runs try more combinations of features in the same time.
  const usualMs = kinds === undefined ? PLAN_MS / 2 : PLAN_MS;
  const ms = values.seconds === undefined ? usualMs : 1000 * Number(values.seconds);
  const drawn = drawerOf(seed, kinds)(seed, ms, kinds);
  const plan = { ...drawn, machines: Number(values.machines ?? drawn.machines) };
  const given = values.features?.split(",").filter(Boolean) as Feature[] | undefined;
  if (given === undefined && kinds !== undefined) return plan;
  // The checks of copies expect a damaged member to stay down, and a members file replaces it.
  const fits = (feature: Feature): boolean => feature !== "copies" || !isListed(plan);
  return withFeatures(plan, (given ?? drawFeatures(seed)).filter(fits));
}

function drawerOf(seed: number, kinds: readonly string[] | undefined): typeof drawDamagePlan {
  if (values.listed) return drawListedPlan;
  if (values.churn) return drawChurnPlan;
  if (values.progress) return values.damage ? drawTimedDamagePlan : drawProgressPlan;
  if (values.damage || kinds?.some(isDamage)) return drawDamagePlan;
  if (kinds !== undefined) return drawPlan;
  return usualDrawerOf(seed);
}

/** Runs a plan and prints the result. */
async function tell(plan: Plan): Promise<boolean> {
  const begun = process.cpuUsage();
  const outcome = await (plan.copies === undefined ? run(plan) : runCopies(plan));
  const { user, system } = process.cpuUsage(begun);
  const { violations, operations, answered, revision, entries, digest, trace } = outcome;
  const replaced = trace.filter((line) => line.includes("op has replaced")).length;
  const changes = trace.filter((line) => line.includes("changed the members by")).length;
  console.log(
    `seed ${plan.seed}: ${plan.machines} machines, ${plan.faults.length} faults, ` +
      (plan.features?.length ? `with ${plan.features}, ` : "") +
      (plan.hasRoles ? `${outcome.answeredByReplica} answers of a replica, ` : "") +
      (isListed(plan) ? `${changes} changes by the members file, ` : "") +
      (replaced > 0 ? `${replaced} damaged members replaced, ` : "") +
      `${answered} of ${operations} requests answered, ${entries} entries, revision ${revision}, ` +
      `trace ${digest.slice(0, 16)} of ${trace.length} lines, ` +
      `${((user + system) / 1e6).toFixed(2)} s`,
  );
  for (const violation of violations.slice(0, 10)) console.log(`  VIOLATION ${violation}`);
  if (values.trace !== undefined) writeFileSync(values.trace, `${trace.join("\n")}\n`);
  return violations.length === 0;
}

async function runSeeds(from: number, count: number): Promise<boolean> {
  const failed: number[] = [];
  for (let seed = from; seed < from + count; seed++) {
    if (await tell(planOf(seed))) continue;
    failed.push(seed);
    if (values.first) break;
  }
  if (failed.length > 0) console.log(`violations in seeds ${failed.join(", ")}`);
  return failed.length === 0;
}

async function shrinkSeed(plan: Plan): Promise<void> {
  if (plan.copies !== undefined) throw new Error("a plan of --copies cannot shrink; use --trace");
  const least = await shrink(plan, (text) => console.log(text));
  if (least === undefined) return console.log("nothing is violated");
  console.log(readable(least.outcome));
  console.log(`plan: ${JSON.stringify(least.plan)}`);
}

async function main(): Promise<boolean> {
  const from = Number(values.from);
  const count = Number(values.seeds);
  if (values.planted) return findPlants(positionals, Number(values.jobs));
  if (values.seed !== undefined || values.plan !== undefined) {
    const plan =
      values.plan === undefined
        ? planOf(Number(values.seed))
        : (JSON.parse(readFileSync(values.plan, "utf8")) as Plan);
    if (!values.shrink) return tell(plan);
    await shrinkSeed(plan);
    return true;
  }
  const jobs = Number(values.jobs);
  if (jobs === 1 || values.first) return runSeeds(from, count);
  const shared = OF_PLAN.flatMap((name) => {
    const value = values[name];
    return value === true ? [`--${name}`] : typeof value === "string" ? [`--${name}`, value] : [];
  });
  return spread({ from, count, jobs, shared });
}

process.exitCode = (await main()) ? 0 : 1;
