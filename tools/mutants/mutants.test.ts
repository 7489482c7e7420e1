import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { freshDir } from "../../test/lib/processes.ts";
import { firstFailure } from "./judge.ts";
import { generateMutants, type Mutant, parseMutants } from "./mutants.ts";

const SOURCE = `// A character of two bytes, such as é, does not shift the positions.
export function fits(size: number): boolean {
  if (size > 9) return false;
  return true;
}`;
const root = freshDir();
const file = join(root, "fits.mts");
writeFileSync(file, SOURCE);
writeFileSync(join(root, "tsconfig.json"), "{}");

const bug = (find: string, replace: string): Mutant =>
  parseMutants("/", JSON.stringify([{ file, find, replace }]))[0]!;

/** One group with one test, which claims that `size` does not fit. */
function testsOf(size: number): string[][] {
  const path = join(root, `${size}.mjs`);
  const imports = 'import { test } from "node:test"; import { fits } from "./fits.mts";';
  writeFileSync(
    path,
    `${imports} test("${size} is too much", () => { if (fits(${size})) throw 1; });`,
  );
  return [[path]];
}

test("a mutant is caught by the first test that fails, and its file stays as it is", async () => {
  const mutants = generateMutants(root, ["fits.mts"]);
  assert.deepEqual(
    mutants.map(({ find, replace }) => [find, replace]),
    [
      ["size > 9", "false"],
      [">", ">="],
    ],
  );
  const groups = [...testsOf(10), ...testsOf(11)];
  assert.equal(await firstFailure({ ...mutants[0]!, file }, groups), "10 is too much");
  assert.equal(await firstFailure({ ...mutants[1]!, file }, groups), undefined);
  assert.equal(readFileSync(file, "utf8"), SOURCE);
});

test("an ambiguous bug, a syntax error and a test that always fails do not count as caught", async () => {
  assert.throws(() => bug("size", "0"), /has "size" 2 times/);
  await assert.rejects(firstFailure(bug("> 9", "> >"), testsOf(10)), /The mutant is invalid/);
  await assert.rejects(firstFailure(bug("> 9", "> 8"), testsOf(1)), /fail without a mutant/);
});
