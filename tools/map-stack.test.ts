import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT } from "../test/lib/binaries.ts";
import { mapStack } from "./map-stack.ts";

test("the first frame of a logged stack maps to the line that the log names as its caller", () => {
  const urls = ["listen-peer", "listen-client", "advertise-client"];
  // The data directory cannot exist below a file, so the member logs a fatal error and ends.
  const args = [...urls.map((url) => `--${url}-urls=http://127.0.0.1:0`), "--data-dir=LICENSE/x"];
  const { stderr } = spawnSync(join(ROOT, "bin/quord"), args, { cwd: ROOT, encoding: "utf8" });
  const line = stderr.split("\n").find((one) => one.includes('"stacktrace"'));
  assert.ok(line !== undefined, stderr);
  // If the checkout's path has a space or a parenthesis, parts of it stay around the position.
  const frame = mapStack(line).split("\n")[1]!;
  assert.ok(frame.split(/[\s()]/).includes(`src/server/${JSON.parse(line).caller}`), frame);
});

test("frames of Node and of bundles without a map stay as they are", () => {
  const stack = "    at run (node:internal/main:33:47)\n    at /app/other.cjs:1:2\n";
  assert.equal(mapStack(stack), stack);
});
