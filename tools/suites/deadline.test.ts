import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { freshDir, run } from "../../test/lib/processes.ts";
import { until } from "../../test/lib/until.ts";
import { runWithin } from "./deadline.ts";

test("a command that ends in time gives its status and output", async () => {
  const outcome = await runWithin(["sh", "-c", "echo done >&2; exit 77"], 60_000);
  assert.deepEqual(outcome, { status: 77, output: "done\n" });
});

test("at the deadline the whole group is killed, and its output so far is kept", async (t) => {
  const ready = join(freshDir(), "ready");
  const script = `trap '' TERM; sleep 600 & echo $!; touch ${ready}; wait`;
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const outcome = runWithin(["sh", "-c", script], 60_000);
  while (!existsSync(ready)) await new Promise(setImmediate);
  await new Promise(setImmediate);
  t.mock.timers.tick(60_000);
  t.mock.timers.tick(5_000);
  t.mock.timers.reset();
  const { status, output } = await outcome;
  assert.equal(status, null);
  assert.match(output, /^\d+\n\nkilled at its deadline of 60 s\n$/);
  await until(async () =>
    /^Z?$/.test((await run("ps", ["-o", "state=", "-p", `${parseInt(output)}`])).stdout.trim()),
  );
});
