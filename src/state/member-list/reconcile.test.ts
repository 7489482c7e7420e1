import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterMember } from "../cluster/index.ts";
import { reconcile } from "./reconcile.ts";
import type { Report } from "./report.ts";
import {
  answersOf,
  CLUSTER_ID,
  empty,
  idOf,
  listOf,
  memberOf,
  membersOf,
  serving,
  urlOf,
} from "./testkit.ts";

interface Story {
  readonly list: string;
  readonly members: readonly ClusterMember[];
  readonly active: string;
  /** Active members that are not named here answer as members with the same list. */
  readonly reports?: readonly Report[];
  readonly leader?: string;
}

/** The next step of a, such as "remove c", or the reason for which it waits. */
function stepOfA({ list, members, active, reports = [], leader = "a" }: Story): string {
  const isActive = (id: bigint): boolean => [...active].map(idOf).includes(id);
  const ids = { id: idOf("a"), clusterId: CLUSTER_ID, leader: idOf(leader), removedIds: [] };
  const cluster = { ...ids, members, isActive, isGone: () => false, isCaughtUp: isActive };
  const answers = answersOf(...[...active].map((name) => serving(name, list)), ...reports);
  const step = reconcile(listOf(list), cluster, answers);
  const nameOf = (id: bigint): string => String.fromCharCode(Number(id));
  if (step.kind === "change") return `${step.change.kind} ${nameOf(step.change.id)}`;
  if (step.kind === "transfer") return `transfer ${nameOf(step.to)}`;
  return step.kind === "wait" ? step.wait.reason : step.kind;
}

const ABC = membersOf("abc");
const learner = (name: string): ClusterMember => memberOf(name, { isLearner: true });

test("a lost disk is replaced in three steps, and silence changes nothing", () => {
  const story = { list: "abc", members: ABC, active: "ab" };
  const reports = [empty("c", "abc", { id: idOf("C") })];
  assert.equal(stepOfA(story), "member");
  assert.equal(stepOfA({ ...story, reports, active: "abc" }), "settled");
  assert.equal(stepOfA({ ...story, reports, active: "a" }), "no-quorum");
  assert.equal(stepOfA({ ...story, reports }), "remove c");
  assert.equal(stepOfA({ ...story, reports, members: membersOf("ab") }), "add C");
  const members = [...membersOf("ab"), learner("c")];
  assert.equal(stepOfA({ ...story, members, active: "abc" }), "promote c");
});

test("a learner that still seems active is not promoted unless it answers", () => {
  const story = { list: "ab", members: [memberOf("a"), learner("b")], active: "ab" };
  assert.equal(stepOfA({ ...story, reports: [empty("b", "ab", { id: 7n })] }), "name-in-use");
  assert.equal(stepOfA({ ...story, reports: [empty("b", "")] }), "member");
});

test("a learner that has the log is not promoted before it serves clients", () => {
  const story = { list: "ab", members: [memberOf("a"), learner("b")], active: "ab" };
  const reports = [serving("b", "ab", { isStarting: true })];
  assert.equal(stepOfA({ ...story, reports }), "catching-up");
});

test("a member gets the URL at which it answers", () => {
  const members = [memberOf("a"), memberOf("b", { peerUrls: [urlOf("x")] })];
  const story = { list: "ab", members, active: "ab" };
  assert.equal(stepOfA(story), "update b");
  assert.equal(stepOfA({ ...story, reports: [empty("b", "")] }), "member");
});

test("a URL that another member still has does not hold up a repair", () => {
  const moved = memberOf("b", { peerUrls: [urlOf("x")] });
  const members = [moved, memberOf("y", { peerUrls: [urlOf("b")] }), ...membersOf("acdef")];
  const reports = [serving("b", "abcdef"), empty("c", "abcdef", { id: 7n })];
  assert.equal(stepOfA({ list: "abcdef", members, active: "adef", reports }), "remove c");
});

test("a voter leaves when all that stay and a majority have the list, a stopped one first", () => {
  const story = { list: "a", members: ABC, active: "ab" };
  assert.equal(stepOfA(story), "remove c");
  assert.equal(stepOfA({ ...story, reports: [serving("b", "abc")] }), "lists-differ");
  const reports = [serving("b", "abc")];
  assert.equal(stepOfA({ list: "ab", members: ABC, active: "abc", reports }), "lists-differ");
});

test("an unlisted leader hands over, also while a removed member waits for a listed leader", () => {
  assert.equal(stepOfA({ list: "bc", members: ABC, active: "abc" }), "transfer b");
  const reports = [serving("b", "abc"), serving("d", "bcd", { state: "removed" })];
  assert.equal(stepOfA({ list: "bcd", members: ABC, active: "abc", reports }), "transfer c");
});

test("a learner that a person has added stays, unless a listed process needs its place", () => {
  const story = { list: "a", members: [memberOf("a"), learner("x")], active: "a" };
  assert.equal(stepOfA(story), "settled");
  assert.equal(stepOfA({ ...story, list: "ab", reports: [empty("b", "ab")] }), "remove x");
  const members = [...membersOf("ab"), learner("x")];
  assert.equal(stepOfA({ list: "ab", members, active: "ab", leader: "b" }), "settled");
});

test("a follower changes nothing, and two clusters stop the leader", () => {
  const story = { list: "abcd", members: ABC, active: "abc", reports: [empty("d", "abcd")] };
  const leading = (more: object): Report[] => [
    serving("b", "abcd", { leader: idOf("b"), ...more }),
  ];
  assert.equal(stepOfA({ ...story, leader: "b", reports: leading({}) }), "leader");
  const own = [serving("a", "abcd", { leader: idOf("b") })];
  assert.equal(stepOfA({ ...story, leader: "b", active: "a", reports: own }), "silent-leader");
  const reports = leading({ removedIds: [idOf("a")] });
  assert.equal(stepOfA({ ...story, leader: "b", reports }), "leave");
  assert.equal(stepOfA({ ...story, reports: leading({ clusterId: 2n }) }), "two-clusters");
});
