import assert from "node:assert/strict";
import { test } from "node:test";
import { advance, type Hold, NEW_HOLD } from "./hold.ts";
import { FAILED, readingOf, STAGE, STAGED } from "./testkit.ts";

const stage = { ...STAGE, batches: [["early", "skipped"], ["m"]], skipped: ["skipped"] };

/** The readings are a second apart. */
const after = (...all: Parameters<typeof readingOf>[0][]): Hold =>
  all.reduce((hold, rows) => advance(hold, readingOf(rows), stage, ["m"]), NEW_HOLD);
const failing = ({ failures }: Hold): string => failures.map(({ machine }) => machine).join();
const [PENDING, DONE] = [{ m: {} }, { m: STAGED }];

test("the hold begins with the first reading in which the batch is done, and again after a gap", () => {
  assert.equal(after(PENDING).heldMs, undefined);
  assert.equal(after(PENDING, DONE).heldMs, 0);
  assert.equal(after(PENDING, DONE, DONE, DONE).heldMs, 2000);
  assert.equal(after(DONE, DONE, PENDING, DONE).heldMs, 0);
});

test("all pending times count toward the wait, so an agent that keeps restarting times out", () => {
  assert.equal(failing(after(PENDING, DONE, PENDING, DONE, DONE, PENDING)), "");
  assert.deepEqual(after(PENDING, DONE, PENDING, DONE, PENDING, PENDING).failures, [
    { machine: "m", reason: "timed out: has not confirmed the staged file" },
  ]);
});

test("a machine of the batch must not fail or leave, and an earlier one must not fail", () => {
  assert.equal(failing(after({ m: FAILED })), "m");
  assert.equal(failing(after({ early: STAGED })), "m");
  assert.equal(failing(after({ ...DONE, early: FAILED })), "early");
  assert.equal(failing(after({ ...DONE, early: {}, skipped: FAILED })), "");
  assert.equal(failing(after(DONE)), "");
});
