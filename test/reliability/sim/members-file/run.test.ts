import assert from "node:assert/strict";
import { test } from "node:test";
import { ALL_WERE_EMPTY } from "./judge.ts";
import { simulate } from "./run.ts";

test("a seed gives the same run again", async () => {
  const run = await simulate(7, ["wipe", "twin", "resize"]);
  assert.equal(run.violation, undefined);
  assert.deepEqual(await simulate(7, ["wipe", "twin", "resize"]), run);
});

test("a second founding after a takeover is not blamed on the replaced cluster", async () => {
  const { end, violation } = await simulate(538562721);
  assert.deepEqual([end, violation], [ALL_WERE_EMPTY, undefined]);
});
