import assert from "node:assert/strict";
import { test } from "node:test";
import { type ReadyFacts, readyObstacle } from "./ready.ts";
import type { Report } from "./report.ts";
import { answersOf, idOf, memberOf, membersOf, serving } from "./testkit.ts";

const running = (name: string, more: object = {}) =>
  serving(name, "abc", { members: membersOf("abc"), ...more });

/** What c says, which by default has a link only with its leader a. */
function stateOfC(facts: Partial<ReadyFacts>, ...reports: Report[]): string {
  const own = {
    ...running("c"),
    isReplica: false,
    hasCorruptAlarm: false,
    linkedIds: [idOf("a")],
    ...facts,
  };
  return readyObstacle(own, answersOf(...reports))?.text ?? "ready";
}

const BEFORE_PROMOTION = [...membersOf("ab"), memberOf("c", { isLearner: true })];

test("a member is not ready without a vote or a leader, or under the alarm CORRUPT", () => {
  assert.match(stateOfC({ members: BEFORE_PROMOTION }), /is a learner/);
  assert.match(stateOfC({ leader: 0n }), /no leader/);
  assert.match(stateOfC({ hasCorruptAlarm: true }), /CORRUPT/);
});

test("a member is ready only when each running voter knows of its vote", () => {
  const linked = { linkedIds: [..."ab"].map(idOf) };
  assert.match(stateOfC(linked, running("b", { members: BEFORE_PROMOTION })), /b does not know/);
  assert.equal(stateOfC(linked, running("b")), "ready");
});

test("a member needs a link with each running voter, also one that only the leader hears", () => {
  assert.match(stateOfC({}, running("b")), /^b runs, but/);
  assert.match(stateOfC({}, running("a", { heardIds: [idOf("b")] })), /^b runs, but/);
});

test("a peer that is down, starting, a learner or of another cluster holds nobody up", () => {
  assert.equal(stateOfC({}, running("a")), "ready");
  assert.equal(stateOfC({}, running("b", { isStarting: true })), "ready");
  assert.equal(stateOfC({}, running("b", { clusterId: 7n })), "ready");
  const members = [...membersOf("ac"), memberOf("b", { isLearner: true })];
  assert.equal(stateOfC({ members }, running("b")), "ready");
});

test("a replica needs a leader, but no vote and no link with the other voters", () => {
  const replica = { isReplica: true, members: BEFORE_PROMOTION };
  assert.equal(stateOfC(replica, running("b")), "ready");
  assert.match(stateOfC({ ...replica, leader: 0n }), /no leader/);
});
