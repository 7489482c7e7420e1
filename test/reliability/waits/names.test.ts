import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";

// within.ts starts the programs of "dist", so `npm test` must build them for this file.
const skip = spawnSync("unshare", ["-m", "-n", "ip", "link"]).status !== 0 && "needs root";

test("names that DNS does not answer stop nobody (within.ts)", { skip }, () => {
  const { NODE_TEST_CONTEXT: _, ...env } = process.env;
  const node = [process.execPath, "--import", import.meta.resolve("../../lib/preload.ts")];
  const command = ["-m", "-n", ...node, join(import.meta.dirname, "within.ts")];
  const { status, stdout, stderr } = spawnSync("unshare", command, {
    env: { ...env, QUORD_TEST_MACHINE: "yes" },
    encoding: "utf8",
  });
  assert.equal(status, 0, stdout + stderr);
});
