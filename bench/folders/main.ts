/**
 * What one changed file costs in folders of 100, 1,000 and 10,000 files, beside `rsync -a`.
 *
 *   npm run bench -- folders [--files 100,1000,10000] [--rounds 5] [--rest 30]
 *
 * `--rest` is the number of seconds for which the idle agent is measured. The command fails if the
 * largest folder costs a second of CPU time more than the smallest, or an idle agent 2 % of a core.
 */
import { parseArgs } from "node:util";
import { runCommand, say } from "../../test/lib/cluster/command.ts";
import { needProgram } from "../../test/lib/system-programs.ts";
import { CORES, table } from "../lib/report.ts";
import { type Costs, measure } from "./measure.ts";

const GROWTH_SECONDS_MAX = 1;
const REST_PERCENT_MAX = 2;

const COLUMNS: Readonly<Record<keyof Costs, string>> = {
  commandSeconds: "`deploy`, s",
  agentSeconds: "agent, s",
  checkingAgentSeconds: "agent with `check`, s",
  rsyncSeconds: "`rsync -a`, s",
  restPercent: "agent at rest, % of a core",
};

const { values } = parseArgs({
  options: {
    files: { type: "string", default: "100,1000,10000" },
    rounds: { type: "string", default: "5" },
    rest: { type: "string", default: "30" },
  },
});
const sizes = values.files.split(",").map(Number);
const rounds = Number(values.rounds);
const restSeconds = Number(values.rest);
needProgram("rsync");

await runCommand("folders", async () => {
  if (![...sizes, rounds, restSeconds].every((count) => Number.isInteger(count) && count > 0))
    return ["--files, --rounds and --rest take whole numbers above 0"];
  const results: Costs[] = [];
  for (const files of sizes) {
    say(`${files} files`);
    results.push(await measure({ files, rounds, restSeconds }));
  }
  const names = Object.keys(COLUMNS) as (keyof Costs)[];
  const rows = results.map((costs, at) =>
    [sizes[at]!.toLocaleString("en")].concat(names.map((name) => costs[name].toFixed(2))),
  );
  const caption = `CPU time for one changed file, medians of ${rounds} rounds on ${CORES}`;
  console.log(`\n${caption}\n\n${table(["files", ...Object.values(COLUMNS)], rows)}\n`);
  return problemsOf(results);
});

function problemsOf(results: readonly Costs[]): string[] {
  const problems = (["commandSeconds", "agentSeconds", "checkingAgentSeconds"] as const)
    .filter((name) => results.at(-1)![name] - results[0]![name] > GROWTH_SECONDS_MAX)
    .map((name) => `${COLUMNS[name]}: grows by more than ${GROWTH_SECONDS_MAX}`);
  if (results.some(({ restPercent }) => restPercent > REST_PERCENT_MAX))
    problems.push(`an agent at rest takes more than ${REST_PERCENT_MAX} % of a core`);
  return problems;
}
