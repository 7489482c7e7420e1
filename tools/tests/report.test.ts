import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { freshDir } from "../../test/lib/processes.ts";
import { skipsIn } from "../suites/skips.ts";

const TESTS = `
  import { describe, test } from "node:test";
  describe("a file", () => {
    test("<passes>", () => {});
    test("<fails>", () => Promise.reject(new Error("the cause")));
    test("<skips>", { skip: "a reason" }, () => {});
    test("<prints>", () => console.log("skipped: a part"));
  });
  describe("a file that cannot be loaded", () => import("./absent.mjs"));`;

test("the short report has progress, skips and failures, and ends with the counts", () => {
  const script = join(freshDir(), "tests.mjs");
  writeFileSync(script, TESTS);
  const input = `
    const { Report } = require(${JSON.stringify(join(import.meta.dirname, "report.ts"))});
    const groups = new Map([[${JSON.stringify(script)}, ["a.ts", "b.ts"]]]);
    const report = new Report({ groups, isVerbose: false });
    const events = require("node:test").run({ files: [...groups.keys()] });
    require("node:stream").Readable.from(report.textOf(events)).pipe(process.stdout);`;
  const { stdout } = spawnSync(process.execPath, { input, env: {}, encoding: "utf8" });
  assert.match(stdout, /^\[1\/1\] a\.ts and 1 more: FAILED in [\d.]+ s$/m);
  assert.match(stdout, /Error: the cause/);
  assert.doesNotMatch(stdout, /<passes>/);
  assert.equal(skipsIn(stdout).length, 2);
  assert.ok(stdout.endsWith("\nFAILED: npm test -- a.ts b.ts\n2 passed, 2 failed\n"), stdout);
});
