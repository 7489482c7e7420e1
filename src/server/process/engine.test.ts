// Integration test: V8's flags belong to a whole process.
import assert from "node:assert/strict";
import { test } from "node:test";
import { run } from "../../../test/lib/processes.ts";

/** Prints for each moment whether V8 has the flags of the start, which the next start has too. */
const PROGRAM = `
  import modules from "node:module";
  import { mock } from "node:test";
  import { cachedDataVersionTag } from "node:v8";
  const atStart = cachedDataVersionTag();
  const show = (moment) => console.log(moment, cachedDataVersionTag() === atStart);
  mock.timers.enable({ apis: ["setTimeout"] });
  modules.flushCompileCache = () => show("flush");
  modules.syncBuiltinESMExports();
  const { favour, settleEngine } = await import("${import.meta.resolve("./engine.ts")}");
  settleEngine();
  favour("size");
  const favouring = cachedDataVersionTag();
  mock.timers.tick(2000);
  console.log("still favours size", cachedDataVersionTag() === favouring);
  process.on("exit", () => show("exit"));`;

test("compiled code is cached under the flags of the start, also while size is favoured", async () => {
  const flags = ["--semi-space-growth-factor=4", "--input-type=module"];
  const { stdout, stderr } = await run(process.execPath, [...flags, "--eval", PROGRAM]);
  assert.equal(stdout, "flush true\nstill favours size true\nexit true\n", stderr);
});
