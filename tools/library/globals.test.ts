import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { build } from "esbuild";
import * as globals from "./globals.ts";

test("the libraries call no timer function that a test runner can fake or remove", async () => {
  const { outputFiles } = await build({
    absWorkingDir: join(import.meta.dirname, "../.."),
    entryPoints: ["src/client/sdk/index.ts", "src/server/embedded/index.ts"],
    outdir: "unwritten",
    write: false,
    bundle: true,
    packages: "external",
    platform: "node",
    format: "esm",
  });
  const call = /(?<![.\w#])(?:set|clear)(?:Timeout|Interval|Immediate)(?=\()/g;
  const called = new Set(outputFiles.flatMap(({ text }) => text.match(call) ?? []));
  assert.ok(called.has("setTimeout"));
  const missing = [...called].filter((name) => !(name in globals));
  assert.deepEqual(missing, []);
});
