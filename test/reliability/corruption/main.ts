/**
 * Damages the files of real members, running and stopped, under load and with a backup running. No
 * answer may be wrong, the backup must stay right, and each member must come back without a
 * command. The seed fixes the kinds, the members and the random draws; the content of the files
 * varies.
 *
 *   npm run suite -- corruption [--quick] [--seed N] [--damages 200] [--lanes 5] [--kind REGEXP]
 *   npm run suite -- corruption --server etcd --damages 36    only reports what etcd does
 */
import { Prng } from "../../../src/common/base/index.ts";
import { blame, readArguments, runCommand, say } from "../../lib/cluster/command.ts";
import { COMMON_KINDS, KINDS } from "./damages.ts";
import { Fixture } from "./fixture.ts";
import { type Outcome, runTrial, type Trial } from "./trial.ts";

const args = readArguments(["damages", "lanes", "kind", "server"]);
const program = args.text("server") === "etcd" ? "etcd" : "quord";
/** etcd keeps its damage, so each trial needs a cluster of its own. */
const TRIALS_PER_CLUSTER = program === "etcd" ? 1 : 10;

const outcomes: { readonly trial: Trial; readonly outcome: Outcome }[] = [];

/** Each kind comes once running and once stopped, in random order, before any comes again. */
function drawTrials(count: number, random: Prng): Trial[] {
  const wanted = new RegExp(args.text("kind") ?? "");
  const kinds = (program === "etcd" ? COMMON_KINDS : KINDS).filter(({ name }) => wanted.test(name));
  if (kinds.length === 0) throw new Error(`no kind of damage matches ${wanted}`);
  const all = kinds.flatMap((kind) => [true, false].map((isRunning) => ({ kind, isRunning })));
  const left: typeof all = [];
  return Array.from({ length: count }, () => {
    if (left.length === 0) left.push(...all);
    const [drawn] = left.splice(random.below(left.length), 1);
    return { ...drawn!, random: new Prng(random.next()) };
  });
}

/** Takes trials from the queue for one cluster, which is given up at its first problem. */
async function runCluster(queue: Trial[]): Promise<string[]> {
  const trials = queue.splice(0, TRIALS_PER_CLUSTER);
  const fixture = await Fixture.start(program, trials[0]!.random.next());
  try {
    for (let trial = trials.shift(); trial !== undefined; trial = trials.shift()) {
      const outcome = await runTrial(fixture, trial);
      const line = `${trial.kind.name}, ${trial.isRunning ? "running" : "stopped"}: ${outcome}`;
      say(`${outcomes.push({ trial, outcome })}. ${line}`);
      if (outcome === "harmless" || outcome === "replaced") continue;
      return program === "etcd" ? [] : [`${line}\n${fixture.cluster.logs()}`];
    }
    return await fixture.judge();
  } catch (error) {
    say(`a cluster is given up: ${(error as Error).message.split("\n")[0]}`);
    return [`${(error as Error).stack}\n${fixture.cluster.logs()}`];
  } finally {
    queue.push(...trials);
    await fixture.close();
  }
}

function tally(some: typeof outcomes): string {
  const groups = Map.groupBy(some, ({ outcome }) => outcome);
  return [...groups].map(([outcome, { length }]) => `${length} ${outcome}`).join(", ");
}

/** A damage that changes nothing passes as harmless. Over all kinds, about a quarter is harmless. */
function isTooMild(): boolean {
  const hasAllKinds = KINDS.every((kind) => outcomes.some(({ trial }) => trial.kind === kind));
  const harmless = outcomes.filter(({ outcome }) => outcome === "harmless");
  return hasAllKinds && harmless.length > outcomes.length / 2;
}

async function main(): Promise<string[]> {
  say(`seed ${args.seed}`);
  const queue = drawTrials(args.number("damages", { full: 200, quick: 4 }), new Prng(args.seed));
  const problems: string[] = [];
  const lane = async (): Promise<void> => {
    while (queue.length > 0) problems.push(...(await runCluster(queue)));
  };
  await Promise.all(Array.from({ length: args.number("lanes", { full: 5, quick: 1 }) }, lane));
  for (const kind of KINDS) {
    const some = outcomes.filter(({ trial }) => trial.kind === kind);
    if (some.length > 0) console.log(`| ${kind.name} | ${tally(some)} |`);
  }
  say(`${outcomes.length} damages to ${program}: ${tally(outcomes)}`);
  if (isTooMild()) problems.push("most damages had no effect, so the run proves too little");
  return blame([program], problems);
}

await runCommand("corruption", main);
