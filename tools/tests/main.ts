/**
 * `npm test`: runs tests with node:test. If they need dist/, it builds a stale one first.
 *
 *   npm test                                all tests but those of long-files.ts
 *   npm test -- --tier unit|integration     only one tier; see tiers.ts
 *   npm test -- PATH...                     these files, and the tests in these folders
 *   npm test -- --changed [--since COMMIT]  the tests that changes since HEAD or COMMIT reach
 *   npm test -- --name PATTERN              only tests whose names match
 *   npm test -- --coverage                  also reports which lines of src/ the tests have run
 *
 * The last four forms include the long files.
 *
 * Tests that pass are listed only with a PATH or a PATTERN, or if the variable CI is set.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { join, relative, resolve } from "node:path";
import { Readable } from "node:stream";
import { run } from "node:test";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { ROOT } from "../../test/lib/binaries.ts";
import { buildIfStale } from "../last-build.ts";
import { withSlashes } from "../paths.ts";
import { readSources } from "../tidy/sources.ts";
import { ENGINE_FLAGS } from "./engine-flags.ts";
import { groupTests } from "./groups.ts";
import { LONG_FILES } from "./long-files.ts";
import { Report } from "./report.ts";
import { allTests, changedFiles, filesUnder, testsReachedBy, testsUsingBuild } from "./select.ts";
import { tierOf, TIERS } from "./tiers.ts";

/** Many tests wait for other processes or for the disk, so one process per core would idle. */
const PROCESSES = 2 * availableParallelism();

/** Many integration tests need /proc, signals or the shell. */
const IS_LINUX = process.platform === "linux";

const PRELOADS = ["test/lib/preload.ts", "tools/tests/hang-guard.ts"];

const { values: flags, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    tier: { type: "string", multiple: true, default: IS_LINUX ? [...TIERS] : ["unit"] },
    changed: { type: "boolean", default: false },
    since: { type: "string", default: "HEAD" },
    name: { type: "string", multiple: true, default: [] },
    coverage: { type: "boolean", default: false },
  },
});

const read = (file: string): string => readFileSync(join(ROOT, file), "utf8");
const urlOf = (file: string): string => pathToFileURL(join(ROOT, file)).href;
const isNamed = positionals.length > 0 || flags.name.length > 0;
const hasLong = isNamed || flags.changed || flags.coverage;
const files = chosenTests().filter((file) => hasLong || !LONG_FILES.has(file));
if (!IS_LINUX) console.log("The integration tests need Linux, so by default only unit tests run.");
if (!hasLong) console.log("The long tests have their own command: npm run suite -- long-tests\n");
if (needsBuild()) buildIfStale(ROOT);
const scripts = mkdtempSync(join(tmpdir(), "quord-tests-"));
process.on("exit", () => rmSync(scripts, { recursive: true }));
const stop = new AbortController();
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => stop.abort());

// node:test filters a suite by name before its file has loaded, and would drop all of its tests.
const groups = new Map<string, readonly string[]>(
  flags.name.length > 0
    ? files.map((file) => [file, [file]])
    : groupTests(files, read).map((group) => [scriptOf(group), group]),
);
const isVerbose = Boolean(process.env["CI"]) || isNamed;

// The run has failed unless its closing summary says otherwise.
process.exitCode = 1;
const events = run({
  files: [...groups.keys()],
  cwd: ROOT,
  concurrency: PROCESSES,
  signal: stop.signal,
  execArgv: [...ENGINE_FLAGS, ...PRELOADS.flatMap((file) => ["--import", urlOf(file)])],
  ...(flags.name.length > 0 && { testNamePatterns: flags.name }),
  coverage: flags.coverage,
  coverageIncludeGlobs: ["src/**"],
  coverageExcludeGlobs: ["**/*.test.ts", "**/*testkit.ts", "**/gen/**"],
}).on("test:summary", ({ file, success }) => {
  if (file === undefined && success) process.exitCode = 0;
});
Readable.from(new Report({ groups, isVerbose }).textOf(events)).pipe(process.stdout);

function chosenTests(): string[] {
  const isInTier = (file: string): boolean => flags.tier.includes(tierOf(file, read));
  const all = allTests(ROOT).filter(isInTier);
  if (all.length === 0) refuse(`The tiers are ${TIERS.join(" and ")}.`);
  const tests = flags.changed
    ? testsReachedBy(changedFiles(ROOT, flags.since), readSources(ROOT)).filter(isInTier)
    : all;
  if (positionals.length === 0) return tests;
  const paths = positionals.map((path) =>
    withSlashes(relative(ROOT, resolve(process.env["INIT_CWD"] ?? "", path))),
  );
  const empty = paths.find((path) => filesUnder([path], all).length === 0);
  if (empty !== undefined) refuse(`There are no ${flags.tier.join(" or ")} tests in ${empty}.`);
  return filesUnder(paths, tests);
}

function needsBuild(): boolean {
  const integration = files.filter((file) => tierOf(file, read) === "integration");
  if (integration.length === 0) return false;
  return testsUsingBuild(readSources(ROOT)).some((test) => integration.includes(test));
}

function refuse(problem: string): never {
  console.error(problem);
  process.exit(2);
}

/** node:test starts one process for each file, so a group needs a script that loads its files. */
function scriptOf(group: readonly string[]): string {
  const isUnit = tierOf(group[0]!, read) === "unit";
  if (group.length === 1 && !isUnit) return group[0]!;
  const script = join(scripts, `${group[0]!.replaceAll("/", "-")}-and-others.mjs`);
  const runner = JSON.stringify(import.meta.resolve("./shared-process.ts"));
  const guard = isUnit
    ? `import ${JSON.stringify(import.meta.resolve("./no-programs.ts"))};\n`
    : "";
  writeFileSync(
    script,
    `${guard}await (await import(${runner})).runFiles(${JSON.stringify(group)});\n`,
  );
  return script;
}
