import assert from "node:assert/strict";
import { test } from "node:test";
import { newDisk } from "../data-dir.ts";
import { Ledger } from "./ledger.ts";
import { live } from "./life.ts";
import { runRounds } from "./rounds.ts";
import { script } from "./script.ts";

// For more rounds: npm run suite -- sim-member --rounds 100000

// This runs before any test, because the hooks of the test runner make every promise slow.
const outcome = await runRounds({ rounds: 225, seed: 1 }).catch((error: Error) => error);

test("lives at random that end at random break no promise", () => {
  if (outcome instanceof Error) throw outcome;
  const { ends, promises, refusals } = outcome;
  for (const [end, count] of Object.entries(ends)) assert.ok(count > 20, `${count} ${end}`);
  assert.ok(promises > 2000, `${promises} promises`);
  assert.ok(refusals > 15, `${refusals} refusals`);
});

test("the same seed gives the same file calls, byte for byte", async () => {
  const traceOf = async (seed: number) => {
    const { calls } = await live({ disk: newDisk(), ledger: new Ledger(), seed, work: script });
    return calls.trace;
  };
  assert.deepEqual(await traceOf(3), await traceOf(3));
  assert.notDeepEqual(await traceOf(3), await traceOf(4));
});
