/**
 * Git is the oracle of `quordctl deploy PREFIX FOLDER`. A seed makes a real repository
 * (`project.ts`), and deploys a series of its commits to real agents, with aborts and `kill -9`
 * (`courses.ts`). Odd seeds deploy a subfolder, and even seeds the whole repository.
 *
 *   npm run suite -- checkouts [--seeds 12] [--from 1] [--commits 10]
 *
 * - After each command, each target equals a new clone: names, bytes, executable bits and folders,
 *   with links followed. Besides, it has only what the machine had before.
 * - Each `check` and each `reload` sees exactly one commit, and the last `reload` sees the last.
 * - No target ever has a file that `check` refuses, and nothing behind a machine's link changes.
 * - No ignored file is in the store, at any revision.
 *
 * A seed repeats its commits and choices, but not the exact moment of a kill.
 */
import { parseArgs } from "node:util";
import { runCommand, say } from "../../lib/cluster/command.ts";
import { needProgram } from "../../lib/system-programs.ts";
import { COURSES, FIRST_COURSES } from "./courses.ts";
import { Deck } from "./deck.ts";
import { Run } from "./run.ts";

const AGENT_LOG_CHARS = 2_000;

const { values } = parseArgs({
  options: {
    seeds: { type: "string", default: "12" },
    from: { type: "string", default: "1" },
    commits: { type: "string", default: String(FIRST_COURSES.length + COURSES.length) },
  },
});
const seeds = Number(values.seeds);
const from = Number(values.from);
const commits = Number(values.commits);
needProgram("curl");

await runCommand("checkouts", async () => {
  if (![seeds, from + 1, commits].every((count) => Number.isInteger(count) && count > 0))
    return ["--seeds, --from and --commits take whole numbers"];
  const problems: string[] = [];
  const occurred: string[] = [];
  for (let seed = from; seed < from + seeds; seed++) {
    await using run = await Run.start(seed);
    await play(run, seed).catch((error: Error) => {
      for (const { role, log } of run.machines)
        console.log(`the agent of ${role.name}:\n${log.slice(-AGENT_LOG_CHARS)}`);
      console.log(run.log.join("\n"));
      problems.push(`seed ${seed}: ${error.stack}`);
    });
    occurred.push(...run.occurred);
  }
  for (const [name, times] of Map.groupBy(occurred.toSorted(), String))
    console.log(`${String(times.length).padStart(7)} ${name}`);
  return problems;
});

async function play(run: Run, seed: number): Promise<void> {
  const courses = new Deck(run.random, COURSES);
  for (let at = 0; at < commits; at++) {
    const [name, playCourse] = FIRST_COURSES[at] ?? courses.draw();
    say(`seed ${seed}: ${name}`);
    run.log.length = 0;
    await playCourse(run);
  }
}
