import assert from "node:assert/strict";
import { test } from "node:test";
import { simulate } from "./run.ts";

test("a seed gives the same run again", async () => {
  const run = await simulate(7, ["wipe", "twin", "resize"]);
  assert.equal(run.violation, undefined);
  assert.deepEqual(await simulate(7, ["wipe", "twin", "resize"]), run);
});
