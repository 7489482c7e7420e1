import assert from "node:assert/strict";
import { test } from "node:test";
import { SILENT } from "../rollouts/index.ts";
import { FAILED, readingOf, STAGED } from "./testkit.ts";
import { GONE, presenceOf, verdictOf } from "./verdicts.ts";

test("a machine is done, has failed, is gone or is pending", () => {
  const reading = readingOf({ done: STAGED, bad: FAILED, slow: {}, unasked: FAILED });
  assert.deepEqual(verdictOf(reading, ["done", "bad", "slow", "away"], STAGED.assignment), {
    failed: [{ machine: "bad", reason: "check" }],
    gone: [{ machine: "away", reason: GONE }],
    pending: [{ machine: "slow", reason: "has not confirmed the staged file" }],
  });
});

test("a result counts only for the assignment that it names", () => {
  const assignment = { stage: "earlier", kind: "staged" } as const;
  const reading = readingOf({
    a: { ...STAGED, assignment },
    b: { ...FAILED, assignment },
    c: { ...FAILED, assignment: undefined },
  });
  const { failed, pending } = verdictOf(reading, ["a", "b", "c"], STAGED.assignment);
  assert.deepEqual([failed.length, pending.length], [0, 3]);
  assert.equal(pending[2]!.reason, "has not confirmed the staged file, and last reported: check");
});

test("each file of a machine must be done, and one failure is enough", () => {
  const reading = readingOf({ a: [STAGED, {}], b: [{}, FAILED] });
  const { failed, pending } = verdictOf(reading, ["a", "b"], STAGED.assignment);
  assert.deepEqual([pending[0]!.machine, failed[0]!.machine], ["a", "b"]);
});

test("a machine is back only if it says so and is current, as its old report is current too", () => {
  const assignment = { stage: "s1", kind: "returned" } as const;
  const rows = { back: { assignment }, old: {}, behind: { assignment, state: "behind" } } as const;
  const { pending } = verdictOf(readingOf(rows), Object.keys(rows), assignment);
  assert.deepEqual(
    pending.map(({ machine }) => machine),
    ["old", "behind"],
  );
});

test("a machine is there if one of its leases is renewed, and absent if all are silent", () => {
  const twice = (lease: string) => [{ lease: "dead" }, { lease }];
  const reading = readingOf(
    { restarted: twice("new"), starting: twice("unseen"), dead: {} },
    { alive: new Set(["new"]), silent: new Set(["dead"]) },
  );
  assert.deepEqual(presenceOf(reading, ["restarted", "starting", "dead", "away"]), {
    absent: [
      { machine: "dead", reason: SILENT },
      { machine: "away", reason: GONE },
    ],
    unknown: [{ machine: "starting", reason: SILENT }],
  });
});
