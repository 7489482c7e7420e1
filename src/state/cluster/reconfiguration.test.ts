import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type ClusterMember,
  refusalOfLearner,
  refusalToAdd,
  refusalToPromote,
  refusalToRemove,
  type ClusterView,
} from "./index.ts";
import { areQuorumWithout, countConnected, votersAfter } from "./reconfiguration.ts";
import { member } from "./testkit.ts";

/**
 * Members 1 (the own one), 2, 3, … as one letter each: `s` started and connected, `d` started and
 * down, `n` not started, `f` started and back for a moment, `l` a learner.
 */
function standing(letters: string): ClusterView {
  const members: ClusterMember[] = [...letters].map((letter, i) =>
    member(BigInt(i + 1), {
      name: letter === "n" || letter === "l" ? "" : "x",
      isLearner: letter === "l",
    }),
  );
  const is = (id: bigint, which: string) => which.includes(letters[Number(id) - 1]!);
  return {
    members,
    self: 1n,
    isConnected: (id) => is(id, "s"),
    isActive: (id) => is(id, "sf"),
  };
}

const voter = { isLearner: false };
const learner = { isLearner: true };

test("a voter is added when enough have started and are connected to make a quorum with it", () => {
  const cases: readonly (readonly [string, string | undefined])[] = [
    ["s", undefined],
    ["n", "memberNotEnoughStarted"],
    ["ss", undefined],
    ["sn", "memberNotEnoughStarted"],
    ["sd", "unhealthy"],
    ["sf", "unhealthy"],
    ["sss", undefined],
    ["ssd", "unhealthy"],
    ["ssn", "memberNotEnoughStarted"],
    ["ssss", undefined],
    ["sssd", undefined],
    ["sssn", undefined],
    ["ssdd", "unhealthy"],
    ["ssnn", "memberNotEnoughStarted"],
    ["sl", undefined],
  ];
  for (const [letters, error] of cases) {
    assert.equal(refusalToAdd(standing(letters), voter), error, letters);
  }
});

test("a learner may join those who have not all started", () => {
  assert.equal(refusalToAdd(standing("sn"), learner), "unhealthy");
  assert.equal(refusalToAdd(standing("ssn"), learner), "unhealthy");
  assert.equal(refusalToAdd(standing("sss"), learner), undefined);
  assert.equal(refusalToAdd(standing("n"), learner), undefined);
});

test("a voter is removed when those left are a quorum of themselves", () => {
  const cases: readonly (readonly [string, bigint, string | undefined])[] = [
    ["s", 1n, "memberNotEnoughStarted"],
    ["ss", 2n, undefined],
    ["sd", 2n, undefined],
    ["sn", 1n, "memberNotEnoughStarted"],
    ["sss", 3n, undefined],
    ["sss", 1n, undefined],
    ["ssd", 3n, undefined],
    ["ssd", 2n, "unhealthy"],
    ["ssf", 3n, "unhealthy"],
    ["ssn", 2n, "memberNotEnoughStarted"],
    ["sssd", 2n, undefined],
    ["ssdd", 2n, "unhealthy"],
    ["ssssd", 2n, undefined],
    ["sssdd", 2n, "unhealthy"],
    ["ssdl", 2n, "unhealthy"],
    ["snl", 3n, undefined],
    ["sss", 9n, undefined],
    ["s", 9n, undefined],
  ];
  for (const [letters, id, error] of cases) {
    assert.equal(refusalToRemove(standing(letters), id), error, `${letters} ${id}`);
  }
});

test("a learner is promoted when enough others have started", () => {
  assert.equal(refusalToPromote(standing("sl")), undefined);
  assert.equal(refusalToPromote(standing("snl")), undefined);
  assert.equal(refusalToPromote(standing("snnl")), "memberNotEnoughStarted");
});

test("a learner is promoted by the leader when it has nine tenths of the log", () => {
  const matches = new Map([
    [1n, 100],
    [2n, 90],
    [3n, 89],
  ]);
  const of = (learner: bigint) => refusalOfLearner(matches, { learner, leader: 1n });
  assert.equal(of(2n), undefined);
  assert.equal(of(3n), "learnerNotReady");
  assert.equal(of(4n), "memberNotFound");
  assert.equal(refusalOfLearner(undefined, { learner: 2n, leader: 1n }), "notLeader");
});

test("a quorum is more than half of the voters after the change, and learners do not count", () => {
  for (const [letters, afterAdding, afterRemoving, canSpareOne] of [
    ["sl", 2, 1, false],
    ["ssl", 2, 1, false],
    ["sssl", 3, 2, true],
    ["ssssl", 3, 2, true],
    ["sssssl", 4, 3, true],
  ] as const) {
    const view = standing(letters);
    const started = letters.length - 1;
    assert.deepEqual(votersAfter(view, "add"), { started, quorum: afterAdding });
    assert.deepEqual(votersAfter(view, "promote"), { started: started + 1, quorum: afterAdding });
    assert.deepEqual(votersAfter(view, { remove: 1n }), {
      started: started - 1,
      quorum: afterRemoving,
    });
    assert.equal(areQuorumWithout(view.members, 1n), canSpareOne, letters);
  }
});

test("a member counts itself as connected, although it has no link to itself", () => {
  assert.equal(countConnected(standing("dsd")), 2);
  assert.equal(refusalToRemove(standing("dsd"), 1n), "unhealthy");
});
