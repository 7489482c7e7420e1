import assert from "node:assert/strict";
import { spawnSync, type SpawnSyncReturns } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { skipsIn } from "./skips.ts";

function node(args: readonly string[], input: string): SpawnSyncReturns<string> {
  return spawnSync(process.execPath, args, { input, encoding: "utf8", env: { FORCE_COLOR: "1" } });
}

function filter(input: string): SpawnSyncReturns<string> {
  return node([join(import.meta.dirname, "skips.ts")], input);
}

for (const reporter of ["spec", "tap"]) {
  test(`each kind of skip in node:test is found in the format ${reporter}`, () => {
    const tests = `
      const { describe, test } = require("node:test");
      test("<option>", { skip: true }, () => {});
      describe("outer", () => test("<call>", (t) => t.skip("a reason")));
      describe("<group>", { skip: "a reason" }, () => test("inner", () => {}));
      test.todo("<empty>");
      test("<failing>", { todo: "a reason" }, () => Promise.reject(new Error()));
      test("skipped: <passing>", () => {});`;
    const { stdout } = node([`--test-reporter=${reporter}`], tests);
    const names = new Set(skipsIn(stdout).map((line) => /<(\w+)>/.exec(line)?.[1]));
    assert.deepEqual([...names], ["option", "call", "group", "empty", "failing"]);
  });
}

test("a skipped part of a suite is found, and a count is no skip", () => {
  const skips = ["skipped: needs root", "12.5 s  skipped: properties need a JDK"];
  const output = [...skips, "files: 9 checks, 0 failed, 0 skipped"].join("\n   ");
  assert.deepEqual(skipsIn(output), skips);
});

test("the output is copied, and only a skip that is not listed fails", () => {
  const listed = "one\nskipped: the cases are not in ../shared/cases\ntwo\n";
  const passed = filter(listed);
  assert.equal(passed.status, 0);
  assert.ok(passed.stdout.startsWith(`${listed}accepted, because they are not`), passed.stdout);
  const failed = filter(`skipped: needs micromamba\n${listed}`);
  assert.equal(failed.status, 1);
  assert.match(failed.stdout, /^FAILED: .*: skipped: needs micromamba$/m);
});
