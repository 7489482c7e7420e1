import assert from "node:assert/strict";
import { test } from "node:test";
import { drawProgressPlan } from "../progress/plan.ts";
import { drawPlan, type Fault } from "./plan.ts";
import { withRoles } from "../roles/plan.ts";
import { type Outcome, run } from "./run.ts";

const MS = 8000;

// For more seeds: npm run suite -- sim

// Runs before any test begins, because the hooks of the test runner make every promise slow.
const outcomes: Outcome[] = [];
for (let seed = 1; seed <= 3; seed++) outcomes.push(await run(drawPlan(seed, MS)));
const again = await run(drawPlan(2, MS));
const replicated = await run(withRoles(drawPlan(4, MS)));
const under = (fault: Fault): Promise<Outcome> =>
  run({ ...drawProgressPlan(1, 12_000, [fault.kind]), faults: [fault] });
const OF_LEADER = { at: 3000, ms: 8500, who: "leader" } as const;
const hung = await under({ ...OF_LEADER, kind: "hungDisk", of: "all" });
const slow = await under({ ...OF_LEADER, kind: "slowLog", callMs: 2500 });
const starved = await under({ ...OF_LEADER, kind: "lostEntries" });

test("a cluster keeps its word while everything goes wrong", () => {
  assert.deepEqual(
    outcomes.map(({ violations }) => violations),
    outcomes.map(() => []),
  );
  assert.ok(outcomes.every(({ answered }) => answered > 20));
});

test("calls through a replica pass the same checks", () => {
  assert.deepEqual(replicated.violations, []);
  assert.ok(replicated.answeredByReplica > 5, `${replicated.answeredByReplica} answers`);
});

test("a healthy majority serves in time while a disk hangs", () => {
  assert.deepEqual(hung.violations, []);
  assert.ok(hung.trace.some((line) => line.includes("error disk is stalled")));
});

test("a leader with a slow log keeps its lead, serves in time, and ends leases in time", () => {
  assert.deepEqual(slow.violations, []);
});

test("a leader whose heartbeats arrive, but not its entries, makes way for another", () => {
  assert.deepEqual(starved.violations, []);
  assert.ok(starved.trace.some((line) => line.includes("the leader hands over")));
});

test("the same seed gives the same trace, byte by byte, and another seed another", () => {
  assert.deepEqual(again.trace, outcomes[1]!.trace);
  assert.equal(again.digest, outcomes[1]!.digest);
  assert.notEqual(again.digest, outcomes[2]!.digest);
});
