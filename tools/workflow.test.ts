import assert from "node:assert/strict";
import { accessSync, constants, globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parse } from "yaml";
import { ROOT } from "../test/lib/binaries.ts";
import { nightlyRuns } from "./suites/nightly.ts";

interface Step {
  readonly run?: string;
  readonly uses?: string;
  readonly with?: Readonly<Record<string, string | number>>;
}

function read(file: string): string {
  return readFileSync(join(ROOT, ".github", file), "utf8");
}

const ci: readonly Step[] = parse(read("workflows/ci.yml")).jobs.ci.steps;
const nightly: readonly Step[] = parse(read("workflows/nightly.yml")).jobs.suite.steps;

test("the workflow for changes ends with .ci/run", () => {
  assert.equal(ci.at(-1)!.run, ".ci/run");
  accessSync(join(ROOT, ".ci/run"), constants.X_OK);
});

test("both workflows have the history, and the same machine", () => {
  for (const [checkout, machine] of [ci, nightly]) {
    assert.equal(checkout!.with!["fetch-depth"], 0);
    assert.equal(machine!.uses, "./.github/actions/machine");
  }
});

test("the files that the workflows name exist", () => {
  const text = read("workflows/nightly.yml") + read("actions/machine/action.yml");
  for (const path of text.match(/tools\/\S+/g)!) {
    assert.notDeepEqual(globSync(path, { cwd: ROOT }), [], path);
  }
});

test("the nightly runs are the suites without a sample, and the planted bugs", () => {
  const runs = nightlyRuns();
  const planted = ["sim", "sim-backup", "sim-members", "recipes"].map((it) => `${it} --planted`);
  for (const run of ["e2e", "mixed", "bounds", "failover", ...planted])
    assert.ok(runs.includes(run), run);
  for (const run of ["oracle", "sim", "soak --planted"]) assert.ok(!runs.includes(run), run);
});
