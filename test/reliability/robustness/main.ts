/**
 * etcd's robustness tests, on a server with failpoints: the regression scenarios and each fault, on
 * quord (`quord/NAME`) and beside members of etcd (`mixed/NAME`). See README.md here.
 *
 *   npm run suite -- robustness [--only REGEXP] [--repeat N] [--attempts N] [--seed N]
 *                               [--program quord|etcd] [--any-speed]
 *   npm run suite -- robustness --list | --planted
 *   npm run suite -- robustness --quick    the sample of CI, at any speed
 *
 * With `--any-speed`, a run that misses only the least rate is printed, and does not fail.
 */
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { EXCLUSIONS } from "../../compatibility/etcd-suites/exclusions.ts";
import { runSuite } from "../../compatibility/etcd-suites/run.ts";
import { interopBin, needPeer } from "../../lib/binaries.ts";
import { buildEditedServer } from "../../lib/editing/edited-server.ts";
import type { Edit } from "../../lib/editing/edits.ts";
import { EDITS } from "./failpoints.ts";
import { ROBUSTNESS_PLANTS, type RobustnessPlant } from "./plants.ts";
import { isOnlySlow, type Verdict, verdictOf } from "./verdict.ts";

/** The suite gives a fault up to two minutes, and the search for a linearization five. */
const RUN_MS_MAX = 8 * 60_000;

/** These scenarios have one member, and so no election. */
const SAMPLE = /^quord\/Issue(14370|18089|19179)$/;

const { values } = parseArgs({
  options: {
    only: { type: "string", default: "." },
    repeat: { type: "string", default: "1" },
    attempts: { type: "string", default: "5" },
    seed: { type: "string", default: "1" },
    program: { type: "string", default: "quord" },
    quick: { type: "boolean", default: false },
    "any-speed": { type: "boolean", default: false },
    list: { type: "boolean", default: false },
    planted: { type: "boolean", default: false },
  },
});
if (!["quord", "etcd"].includes(values.program)) throw new Error("--program is quord or etcd");
if (!/^\d+$/.test(values.seed)) throw new Error("--seed needs a whole number");
for (const name of ["repeat", "attempts"] as const)
  if (!/^[1-9]\d*$/.test(values[name])) throw new Error(`--${name} needs a whole number from 1 on`);

const suite = needPeer("robustness.test");
const lastRelease = needPeer("etcd-3.6");
const firstSeed = Number(values.seed);
/** A scenario fails after so many inconclusive runs. A run that has failed is never repeated. */
const attemptsMax = Number(values.attempts);
const isAnySpeed = values["any-speed"] || values.quick;
const counts = { passed: 0, failed: 0, inconclusive: 0 };

interface Run {
  readonly output: string;
  /** Has the output, and after a failure the suite's report. The caller removes it. */
  readonly folder: string;
}

async function runTest(programs: string, test: string, seed: number): Promise<Run> {
  const folder = mkdtempSync(join(tmpdir(), "quord-robustness-"));
  Object.assign(process.env, {
    EXPECT_DEBUG: "true",
    RESULTS_DIR: folder,
    QUORD_SEED: String(seed),
    QUORD_OTHER_SERVER: needPeer("etcd"),
  });
  const only = test.replace(/[^/]+/g, "^$&$");
  const { output } = await runSuite({ suite, programs, lastRelease, only, timeoutMs: RUN_MS_MAX });
  writeFileSync(join(folder, "output.log"), output);
  return { output, folder };
}

async function buildServer(bugs: readonly Edit[] = []): Promise<string> {
  const gofail = join(import.meta.dirname, "gofail.ts");
  const programs = await buildEditedServer([...EDITS, ...bugs], [gofail]);
  // The suite starts the tool four times to find the leader, and etcd's starts faster.
  rmSync(join(programs, "etcdctl"));
  symlinkSync(needPeer("etcdctl"), join(programs, "etcdctl"));
  return programs;
}

async function chosenScenarios(): Promise<string[]> {
  const { output, folder } = await runTest(interopBin(), "TestList", firstSeed);
  rmSync(folder, { recursive: true });
  const names = output.match(/(?<=^scenario: ).*/gm);
  if (names === null) throw new Error(`the suite lists no scenarios: ${output}`);
  const chosen = ["quord", "mixed"]
    .flatMap((cluster) => names.map((name) => `${cluster}/${name}`))
    .filter((name) => !values.quick || SAMPLE.test(name))
    .filter((name) => new RegExp(values.only).test(name));
  if (chosen.length === 0) throw new Error(`no scenario matches ${values.only}; see --list`);
  return chosen;
}

function report(name: string, { outcome, detail }: Verdict): void {
  counts[outcome]++;
  console.log(`${outcome}: ${name} (${detail})`);
}

async function judge(programs: string, name: string, seed: number): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    const begun = performance.now();
    const { output, folder } = await runTest(programs, `TestScenario/${name}`, seed);
    const verdict = verdictOf(output);
    const { outcome, detail } = verdict;
    const isEnough = outcome === "passed" || (isAnySpeed && isOnlySlow(verdict));
    if (outcome === "failed" || (!isEnough && attempt >= attemptsMax))
      return report(name, { outcome: "failed", detail: `${detail}; seed ${seed}; see ${folder}` });
    rmSync(folder, { recursive: true });
    const seconds = ((performance.now() - begun) / 1000).toFixed(1);
    report(name, { outcome, detail: `${detail}, ${seconds} s` });
    if (isEnough) return;
  }
}

/** A crash may come at a moment at which the bug does no harm, so the search takes several runs. */
async function find({ edits, scenario, finding }: RobustnessPlant): Promise<Verdict> {
  const programs = await buildServer(edits);
  for (let attempt = 1; attempt <= attemptsMax; attempt++) {
    const { output, folder } = await runTest(programs, `TestScenario/${scenario}`, firstSeed);
    rmSync(folder, { recursive: true });
    if (verdictOf(output).outcome === "failed" && output.includes(finding))
      return { outcome: "passed", detail: `found in run ${attempt} of ${scenario}: ${finding}` };
  }
  return { outcome: "failed", detail: `not found by ${scenario}` };
}

async function findPlanted(): Promise<void> {
  const programs = await buildServer();
  for (const plant of ROBUSTNESS_PLANTS) {
    await judge(programs, plant.scenario, firstSeed);
    report(plant.name, await find(plant));
  }
}

async function judgeChosen(): Promise<void> {
  const names = await chosenScenarios();
  for (const [name, reason] of Object.entries(EXCLUSIONS.robustness))
    console.log(`excluded: ${name} (${reason})`);
  const programs = values.program === "etcd" ? interopBin() : await buildServer();
  for (let round = 0; round < Number(values.repeat); round++)
    for (const name of names) await judge(programs, name, firstSeed + round);
}

if (values.list) {
  console.log((await chosenScenarios()).join("\n"));
} else {
  await (values.planted ? findPlanted() : judgeChosen());
  console.log(`robustness: ${counts.inconclusive} runs were inconclusive`);
  console.log(`robustness: ${counts.passed} passed, ${counts.failed} failed`);
  process.exit(counts.failed === 0 ? 0 : 1);
}
