/**
 * Deployments under faults, against a model. The code of `Deployment`, of the agent's templates and
 * of the members is that of production. A seed chooses the fleet, the files, and faults at steps
 * of commands and agents (`scenario.ts`, `faults.ts`). `run.ts` plays it, and `model.ts` judges.
 * With 44 seeds or more, each fault, step and outcome must occur.
 *
 *   npm run suite -- sim-deploy [--seeds 400] [--from 1] [--real 18]
 *   npm run suite -- sim-deploy --seed 7 [--real 1]      one seed again, with its log
 *   npm run suite -- sim-deploy --planted [NAME ...]     finds each of the bugs in plants.ts
 *
 * `--seeds` run inside this process, on virtual time. Then `--real` seeds run with real processes,
 * as `processes.ts` says, and without restores. Files and their commands are always real, so a seed
 * repeats its choices but not the exact order of events. A violation comes with its log.
 */
import { parseArgs } from "node:util";
import { needPeer } from "../../lib/binaries.ts";
import { runCommand, say } from "../../lib/cluster/command.ts";
import { runScript } from "../sim/cluster/processes.ts";
import { faultsOf, LOST_LEADER } from "./faults.ts";
import { IN_PROCESS, prepareProcess } from "./in-process.ts";
import { OUTCOMES } from "./outcomes.ts";
import { DEPLOY_PLANTS } from "./plants.ts";
import { PROCESSES } from "./processes.ts";
import { Run } from "./run.ts";
import { COVERING_SEEDS, scenarioOf } from "./scenario.ts";
import { PART_STEPS, type WorldKind } from "./world.ts";

/** These seeds run at the same time, since each of them mostly waits for the virtual clock. */
const LANES = 6;

const { values, positionals } = parseArgs({
  options: {
    seed: { type: "string" },
    seeds: { type: "string", default: "400" },
    from: { type: "string", default: "1" },
    real: { type: "string" },
    /** Stops at the first violation. */
    first: { type: "boolean", default: false },
    planted: { type: "boolean", default: false },
  },
  allowPositionals: true,
});

async function play(kind: WorldKind, seed: number, occurred: string[]): Promise<string[]> {
  const scenario = scenarioOf(seed, kind);
  const members = scenario.triggers.some(({ fault }) => fault === LOST_LEADER) ? 3 : 1;
  await using world = await kind.open(members, seed);
  const run = new Run(world, scenario.choices);
  const error = await run.play(scenario).catch((thrown: Error) => thrown);
  occurred.push(...run.occurred);
  if (error || values.seed !== undefined) console.log(`seed ${seed}:\n${run.log.join("\n")}`);
  if (!error) return [];
  return [`seed ${seed}: ${error.name === "AssertionError" ? error.message : error.stack}`];
}

async function playAll(kind: WorldKind, count: number, lanes: number): Promise<string[]> {
  const from = Number(values.seed ?? values.from);
  const [problems, occurred]: [string[], string[]] = [[], []];
  let next = from;
  const work = async (): Promise<void> => {
    while (next < from + count && !(values.first && problems.length > 0))
      problems.push(...(await play(kind, next++, occurred)));
  };
  await Promise.all(Array.from({ length: lanes }, work));
  const mustCover = kind === IN_PROCESS && count >= COVERING_SEEDS && !values.first;
  for (const name of [...faultsOf(kind), ...Object.keys(kind.steps), ...PART_STEPS, ...OUTCOMES]) {
    const times = occurred.filter((it) => it === name).length;
    if (times > 0) console.log(`${`${times}`.padStart(7)} ${name}`);
    else if (mustCover) problems.push(`never occurred: ${name}`);
  }
  return problems;
}

async function playSeeds(): Promise<string[]> {
  const isOne = values.seed !== undefined;
  const real = Number(values.real ?? (isOne ? 0 : 18));
  const local = isOne ? Number(real === 0) : Number(values.seeds);
  if (!(local + real > 0)) return ["--seeds and --real take numbers, of which one is above 0"];
  if (real > 0) needPeer("etcd");
  const virtualTime = prepareProcess();
  const problems = await playAll(IN_PROCESS, local, LANES);
  virtualTime[Symbol.dispose]();
  say(`${local} seeds in this process, and now ${real} with real processes`);
  return [...problems, ...(await playAll(PROCESSES, real, 1))];
}

async function findPlants(): Promise<string[]> {
  const named = DEPLOY_PLANTS.filter(({ name }) => positionals.includes(name));
  const problems: string[] = [];
  for (const { name, what } of named.length > 0 ? named : DEPLOY_PLANTS) {
    const lines: string[] = [];
    await runScript([import.meta.filename, "--first", "--real=0"], (it) => lines.push(it), name);
    const [sign, seed] = /^PROBLEM +seed (\d+).*/m.exec(lines.join("\n")) ?? [];
    // A seed that also fails without the bug proves nothing.
    const control = seed && (await runScript([import.meta.filename, `--seed=${seed}`], () => {}));
    if (control === 0) say(`${name}: ${what}\n    ${sign!.slice(0, 200)}`);
    else problems.push(`${name} was not found`);
  }
  return problems;
}

await runCommand("sim-deploy", values.planted ? findPlants : playSeeds);
