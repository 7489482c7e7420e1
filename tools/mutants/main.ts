/**
 * Mutation testing: plants small bugs, one at a time, and prints those that no test notices.
 * It runs the tests of the changed module, and all unit tests. The work tree is never changed, so
 * programs that a test starts have no bug.
 *
 *   npm run suite -- mutants [--seed 1] [--count 30] [PATH...]   random bugs in files or folders
 *   npm run suite -- mutants --bugs FILE    the bugs of a JSON file: [{ file, find, replace }]
 *
 *   --own         runs only the tests of the changed module, which is much faster for a survivor
 *   --percent 70  fails if a smaller share is caught; some random mutants change no behaviour
 */
import { hash } from "node:crypto";
import { readFileSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { parseArgs } from "node:util";
import { ROOT } from "../../test/lib/binaries.ts";
import { groupTests } from "../tests/groups.ts";
import { filesUnder, testsImporting } from "../tests/select.ts";
import { tierOf } from "../tests/tiers.ts";
import { moduleOf } from "../tidy/modules.ts";
import { readSources } from "../tidy/sources.ts";
import { firstFailure } from "./judge.ts";
import { generateMutants, type Mutant, parseMutants } from "./mutants.ts";

const FOLDERS = ["src/state", "src/consensus", "src/server/api"];

const { values: flags, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seed: { type: "string", default: "1" },
    count: { type: "string", default: "30" },
    bugs: { type: "string" },
    own: { type: "boolean", default: false },
    percent: { type: "string", default: "70" },
  },
});
const sources = readSources(ROOT);
const read = (file: string): string => readFileSync(join(ROOT, file), "utf8");
const fromRoot = (path: string): string =>
  relative(ROOT, resolve(process.env["INIT_CWD"] ?? "", path));

const mutants = flags.bugs === undefined ? draw() : parseMutants(ROOT, read(fromRoot(flags.bugs)));
if (mutants.length === 0) throw new Error("There are no mutants; check the paths and --count.");
let caught = 0;
for (const mutant of mutants) {
  const groups = nearestFirst(mutant.file);
  const failure = await firstFailure(mutant, groups);
  if (groups.length === 0) console.log(`NO TESTS ${describe(mutant)}`);
  else if (failure === undefined) console.log(`SURVIVED ${describe(mutant)}`);
  else {
    caught++;
    console.log(`caught   ${describe(mutant)}\n         by: ${failure}`);
  }
}
console.log(`${caught} of ${mutants.length} mutants were caught`);
process.exitCode = 100 * caught >= Number(flags.percent) * mutants.length ? 0 : 1;

/** Sorts by a hash, so that a seed keeps its mutants in the files that have not changed. */
function draw(): Mutant[] {
  const product = sources.filter(({ isTest }) => !isTest).map(({ path }) => path);
  const paths = positionals.length > 0 ? positionals.map(fromRoot) : FOLDERS;
  return generateMutants(ROOT, filesUnder(paths, product))
    .map((mutant) => ({ mutant, rank: hash("sha256", JSON.stringify([flags.seed, mutant])) }))
    .sort((a, b) => a.rank.localeCompare(b.rank))
    .slice(0, Number(flags.count))
    .map(({ mutant }) => mutant);
}

/** The tests that load a file: its own, those of its folder and module, and other unit tests. */
function nearestFirst(file: string): string[][] {
  const near = [file.replace(/\.ts$/, ".test.ts"), dirname(file), moduleOf(file)?.path ?? file];
  const rings = flags.own ? near : [...near, "src", "test"];
  const tests = testsImporting([file], sources).filter(
    (test) => tierOf(test, read) === "unit" || filesUnder(near, [test]).length > 0,
  );
  const byRing = Map.groupBy(tests, (test) =>
    rings.findIndex((ring) => filesUnder([ring], [test]).length > 0),
  );
  return rings.flatMap((_, i) => groupTests(byRing.get(i) ?? [], read));
}

function describe({ file, offset, find, replace }: Mutant): string {
  const before = read(file).slice(0, offset).split("\n");
  const change = [find, replace].map((text) => `\`${text.replaceAll(/\s+/g, " ").slice(0, 80)}\``);
  return `${file}:${before.length}:${before.at(-1)!.length + 1} ${change.join(" -> ")}`;
}
