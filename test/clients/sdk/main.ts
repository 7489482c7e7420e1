/**
 * The tests of `quord/client`, and those with failing clusters, against quord and each etcd.
 *
 *   npm run suite -- client [--quick] [--programs quord,etcd,etcd-3.6,etcd-3.5]
 *                           [--kills 100] [--seed N]
 *
 * --quick has few kills, and runs the programs side by side: most tests wait for timeouts. The
 * versions of etcd share the files among them. quord gets only `faults.ts`, because `npm test` and
 * the long tests run the other files with quord.
 */
import { globSync } from "node:fs";
import { join } from "node:path";
import { skipsIn } from "../../../tools/suites/skips.ts";
import { ROOT } from "../../lib/binaries.ts";
import { readArguments, runCommand, say } from "../../lib/cluster/command.ts";
import { run } from "../../lib/processes.ts";
import { everyNth } from "../../lib/cluster/sample.ts";

const args = readArguments(["programs", "kills"]);
const programs = (args.text("programs") ?? "quord,etcd,etcd-3.6,etcd-3.5").split(",");
const files = globSync([
  join(ROOT, "src/client/sdk/*.test.ts"),
  join(import.meta.dirname, "faults.ts"),
]);
const firstPort = Number(process.env["QUORD_TEST_PORT_FIRST"] ?? 23_000);

function filesOf(program: string): string[] {
  if (!args.isQuick) return files;
  if (program === "quord") return files.filter((file) => !file.endsWith(".test.ts"));
  const versions = programs.filter((name) => name !== "quord");
  return everyNth(files.toSorted(), versions.length, versions.indexOf(program));
}

async function problemsOf(program: string, i: number): Promise<string[]> {
  const variables = [
    `QUORD_CLIENT_PROGRAM=${program}`,
    `QUORD_CLIENT_KILLS=${args.number("kills", { full: 100, quick: 4 })}`,
    `QUORD_CLIENT_SEED=${args.seed}`,
    `QUORD_SEED=${args.seed}`,
    `QUORD_TEST_PORT_FIRST=${firstPort - 1_000 * i}`,
  ];
  const tests = [
    process.execPath,
    `--import=${join(import.meta.dirname, "../../lib/preload.ts")}`,
    "--test",
    "--test-concurrency=1",
    "--test-reporter=spec",
    ...filesOf(program),
  ];
  const { code, stdout } = await run("env", [...variables, ...tests], {
    timeoutMs: (args.isQuick ? 10 : 60) * 60_000,
  });
  const report = Buffer.from(stdout, "latin1").toString();
  for (const [, line] of report.matchAll(/^ℹ ((?:pass|fail|TTL|\d).*)/gm))
    say(`${program}: ${line}`);
  for (const line of skipsIn(report)) say(`skipped: ${program}: ${line}`);
  return code === 0
    ? []
    : [`${program}, seed ${args.seed}: ${report.split("failing tests:").at(-1)}`];
}

await runCommand("client", async () => {
  const problems: Promise<string[]>[] = [];
  for (const [i, program] of programs.entries()) {
    if (!args.isQuick) await problems.at(-1);
    problems.push(problemsOf(program, i));
  }
  return (await Promise.all(problems)).flat();
});
