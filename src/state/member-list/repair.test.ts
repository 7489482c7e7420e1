import assert from "node:assert/strict";
import { test } from "node:test";
import { decideDamaged, repairObstacle } from "./repair.ts";
import type { Report } from "./report.ts";
import {
  answersOf,
  damaged,
  empty,
  idOf,
  listOf,
  memberOf,
  membersOf,
  serving,
  urlOf,
} from "./testkit.ts";

/** The reports of `names`, which follow a and have these members. */
const cluster = (names: string, members: string, more: object = {}): Report[] =>
  [...names].map((name) => serving(name, "abc", { members: membersOf(members), ...more }));

const RENAMED = { members: [...membersOf("ab"), memberOf("x", { peerUrls: [urlOf("c")] })] };
const UNREADABLE = damaged("c", "abc", { clusterId: 0n });

const STORIES: readonly (readonly [string, readonly Report[], string])[] = [
  ["a quorum has removed it", cluster("ab", "ab"), "aside"],
  ["it is removed, and its ids are unreadable", [...cluster("ab", "ab"), UNREADABLE], "aside"],
  ["the quorum has an unlisted voter", cluster("ax", "abx"), "aside"],
  ["it is still a member", cluster("ab", "abc"), "damaged"],
  ["it is a member under another name", cluster("ab", "", RENAMED), "damaged"],
  ["nobody answers", [], "no-quorum"],
  ["the others are empty", [empty("a", "abc"), empty("b", "abc")], "no-quorum"],
  ["another one is damaged", [...cluster("a", "ab"), damaged("b", "abc")], "no-quorum"],
  [
    "only the leader says that it leads",
    [...cluster("a", "ab"), ...cluster("b", "ab", { leader: 0n })],
    "no-quorum",
  ],
  [
    "only a stranger follows the leader",
    [...cluster("a", "ax"), ...cluster("x", "ax", { clusterId: 7n })],
    "no-quorum",
  ],
  ["the others are another cluster", cluster("ab", "ab", { clusterId: 7n }), "two-clusters"],
  ["the leader does not list it", cluster("ab", "ab", { list: listOf("ab") }), "lists-differ"],
];

for (const [story, reports, step] of STORIES) {
  test(`the step of a damaged member is "${step}" if ${story}`, () => {
    const answers = answersOf(damaged("c", "abc"), ...reports);
    const wait = decideDamaged({ name: "c", list: listOf("abc"), answers }, {});
    assert.equal(wait?.reason ?? "aside", step);
  });
}

test("a damaged member needs its line, and goes only to the expected cluster", () => {
  const survey = {
    name: "c",
    list: listOf("abc"),
    answers: answersOf(...cluster("ab", "ab"), UNREADABLE),
  };
  assert.equal(decideDamaged(survey, { expectedClusterId: 7n })?.reason, "two-clusters");
  // 193 is the id of the cluster, in decimal.
  assert.equal(decideDamaged(survey, { expectedClusterId: 0x193n }), undefined);
  assert.equal(decideDamaged({ ...survey, list: listOf("ab") }, {})?.reason, "not-listed");
});

test("a voter whose ids are unreadable does not take a replica's drill for its removal", () => {
  const list = listOf("abcd", { d: "replica" });
  const drill = cluster("d", "d", { list, clusterId: 7n, leader: idOf("d") });
  const survey = { name: "c", list, answers: answersOf(UNREADABLE, ...drill) };
  assert.equal(decideDamaged(survey, {})?.reason, "voter-as-replica");
});

test("the only voter keeps its unreadable data while a replica is in a drill", () => {
  const list = listOf("cd", { d: "replica" });
  const drill = cluster("d", "d", { list, clusterId: 7n, leader: idOf("d") });
  const survey = { name: "c", list, answers: answersOf(UNREADABLE, ...drill) };
  assert.equal(decideDamaged(survey, {})?.reason, "voter-as-replica");
});

test("a repair within a day blocks the next one, also if the clock was set back", () => {
  const facts = { earlier: [{ path: "old", atMs: 0 }], room: [] };
  const isBlocked = (hours: number): boolean =>
    repairObstacle(facts, hours * 3_600_000) !== undefined;
  assert.deepEqual([-9000, -23, 0, 23.9, 24].filter(isBlocked), [-23, 0, 23.9]);
});

test("each directory needs room for the new copy", () => {
  const obstacle = (freeBytes: number): string | undefined => {
    const room = [
      { path: "data", freeBytes: 9, neededBytes: 9 },
      { path: "log", freeBytes, neededBytes: 5 },
    ];
    return repairObstacle({ earlier: [], room }, 0)?.text;
  };
  assert.equal(obstacle(5), undefined);
  assert.match(obstacle(3)!, /log lacks 2 B/);
});

test("data of another cluster that has appeared in the directory is not put aside", () => {
  const reasonOf = (clusterId?: bigint, own?: bigint): string | undefined =>
    repairObstacle({ clusterId, earlier: [], room: [] }, 0, own)?.reason;
  assert.equal(reasonOf(7n, 8n), "repair-blocked");
  assert.equal(reasonOf(7n, 7n), undefined);
  assert.equal(reasonOf(undefined, 7n), undefined);
  assert.equal(reasonOf(7n, undefined), undefined);
});
