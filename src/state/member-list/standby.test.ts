import assert from "node:assert/strict";
import { test } from "node:test";
import type { Report } from "./report.ts";
import { type Claim, decideEmpty, decideRemoved, type Witness } from "./standby.ts";
import {
  answersOf,
  CLUSTER_ID,
  empty,
  idOf,
  listOf,
  memberOf,
  membersOf,
  serving,
} from "./testkit.ts";

const PROMISED = { founders: membersOf("abc") };

/** The kind of c's next step, or the reason for which it waits. */
function stepOfC(others: Report[], more: Partial<Claim> = {}, witness: Witness = {}): string {
  const claim = { id: idOf("c"), founders: [], ...more };
  const answers = answersOf(...others, empty("c", "abc", claim));
  const step = decideEmpty({ name: "c", list: listOf("abc"), answers }, claim, witness);
  return step.kind === "wait" ? step.wait.reason : step.kind;
}

test("a process promises when all are empty, and founds when all have promised", () => {
  const [a, b] = [empty("a", "abc"), empty("b", "abc")];
  const [promisedA, promisedB] = [empty("a", "abc", PROMISED), empty("b", "abc", PROMISED)];
  assert.equal(stepOfC([a]), "founders");
  assert.equal(stepOfC([a, empty("b", "abcd")]), "lists-differ");
  assert.equal(stepOfC([a, b], {}, { expectedClusterId: CLUSTER_ID }), "cluster-existed");
  assert.equal(stepOfC([promisedA, promisedB], PROMISED, { isExisting: true }), "cluster-existed");
  assert.equal(stepOfC([a, b]), "promise");
  assert.equal(stepOfC([promisedA, b], PROMISED), "founders");
  assert.equal(stepOfC([promisedA, promisedB], PROMISED), "found");
});

test("an id promises only once, so a process draws a new one when a founder has changed", () => {
  const others = [empty("a", "abc", PROMISED), empty("b", "abc", { id: 7n })];
  assert.equal(stepOfC(others, PROMISED), "redraw");
  assert.equal(stepOfC(others), "founders");
});

test("one member with data keeps all from founding, and the process joins once it is added", () => {
  const b = empty("b", "abc");
  assert.equal(stepOfC([serving("a", "abc", { leader: 0n }), b]), "no-quorum");
  assert.equal(stepOfC([serving("a", "ab"), b]), "lists-differ");
  assert.equal(stepOfC([serving("a", "abc"), b]), "leader");
  const old = memberOf("c", { id: 7n });
  assert.equal(stepOfC([serving("a", "abc", { members: [old] }), b]), "name-in-use");
  const adding = serving("a", "abc", { members: [memberOf("c", { name: "" })] });
  assert.equal(stepOfC([adding, b]), "join");
  assert.equal(stepOfC([adding, b], {}, { expectedClusterId: 2n }), "two-clusters");
  assert.equal(stepOfC([adding, b], {}, { isExisting: true }), "join");
  assert.equal(stepOfC([adding, serving("b", "abc", { clusterId: 2n })]), "two-clusters");
});

test("an id that has served, was removed, or is on a copied volume is not used", () => {
  for (const known of [
    { members: [memberOf("c", { clientUrls: ["http://c:2379"] })] },
    { removedIds: [idOf("c")] },
    { members: [memberOf("b", { id: idOf("c"), name: "" })] },
  ])
    assert.equal(stepOfC([serving("a", "abc", known)]), "redraw");
  assert.equal(stepOfC([empty("a", "abc"), empty("b", "abc", { id: idOf("c") })]), "redraw");
});

test("a removed member gives up its data only if it and the leader of its cluster list it", () => {
  const reasonOf = (names: string, ...others: Report[]): string | undefined => {
    const survey = { name: "c", list: listOf(names), answers: answersOf(...others) };
    return decideRemoved(survey, CLUSTER_ID)?.reason;
  };
  assert.equal(reasonOf("ab", serving("a", "abc")), "not-listed");
  assert.equal(reasonOf("abc", serving("a", "ab")), "lists-differ");
  assert.equal(reasonOf("abc", empty("a", "abc"), empty("b", "abc")), "no-quorum");
  assert.equal(reasonOf("abc", serving("a", "abc", { clusterId: 2n })), "two-clusters");
  assert.equal(reasonOf("abc", serving("a", "abc")), undefined);
});

test("a process waits without its line, for a silent leader, and while two others share an id", () => {
  const unlisted = { name: "c", list: listOf("a"), answers: answersOf(empty("a", "a")) };
  const step = decideEmpty(unlisted, { id: idOf("c"), founders: [] }, {});
  assert.equal(step.kind === "wait" && step.wait.reason, "not-listed");
  assert.equal(stepOfC([serving("b", "abc")]), "silent-leader");
  assert.equal(stepOfC([empty("a", "abc"), empty("b", "abc", { id: idOf("a") })]), "founders");
});

test("one report that names the id among others decides, although another member lags", () => {
  const lagging = serving("b", "abc", { members: membersOf("ab"), leader: 0n });
  const stepWith = (known: object): string =>
    stepOfC([serving("a", "abc", known), lagging], {}, { expectedClusterId: CLUSTER_ID });
  assert.equal(stepWith({ members: membersOf("abc") }), "join");
  assert.equal(stepWith({ removedIds: [7n, idOf("c")] }), "redraw");
});

test("an expected id whose few decimal digits were read as hexadecimal names its cluster", () => {
  const adding = serving("a", "abc", { members: [memberOf("c", { name: "" })] });
  const witness = { expectedClusterId: BigInt(`0x${CLUSTER_ID}`) };
  assert.equal(stepOfC([adding, empty("b", "abc")], {}, witness), "join");
  const other = serving("b", "abc", { clusterId: witness.expectedClusterId });
  assert.equal(stepOfC([adding, other], {}, witness), "two-clusters");
});
