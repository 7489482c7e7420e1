import assert from "node:assert/strict";
import { accessSync, constants, existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parse } from "yaml";
import { ROOT } from "../test/lib/binaries.ts";

interface Step {
  readonly run?: string;
  readonly with?: Readonly<Record<string, string>>;
}

test("the workflow for GitHub Actions ends with .ci/run, and the files that it names exist", () => {
  const workflow = parse(readFileSync(join(ROOT, ".github/workflows/ci.yml"), "utf8"));
  const steps: readonly Step[] = workflow.jobs.ci.steps;
  assert.equal(steps.at(-1)!.run, ".ci/run");
  accessSync(join(ROOT, ".ci/run"), constants.X_OK);
  const [goModule] = steps.flatMap((step) => step.with?.["go-version-file"] ?? []);
  assert.ok(existsSync(join(ROOT, goModule!)), goModule);
});
