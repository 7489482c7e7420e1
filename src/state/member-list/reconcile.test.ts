import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterMember, MemberRole } from "../cluster/index.ts";
import { type ClusterState, reconcile, urlsToAsk } from "./reconcile.ts";
import type { Report } from "./report.ts";
import {
  answersOf,
  CLUSTER_ID,
  damaged,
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
  readonly roles?: Record<string, MemberRole>;
  readonly members: readonly ClusterMember[];
  readonly active: string;
  /** Active members that are not named here answer as members with the same list. */
  readonly reports?: readonly Report[];
  readonly leader?: string;
  /** By default nobody is gone or removed, and each active learner has caught up. */
  readonly more?: Partial<ClusterState>;
}

/** The next step of a, such as "remove c", or the reason for which it waits. */
function stepOfA(story: Story): string {
  const { members, active, reports = [], leader = "a", more } = story;
  const list = listOf(story.list, story.roles);
  const isActive = (id: bigint): boolean => [...active].map(idOf).includes(id);
  const ids = { id: idOf("a"), clusterId: CLUSTER_ID, leader: idOf(leader), removedIds: [] };
  const cluster = { ...ids, members, isActive, isGone: () => false, isCaughtUp: isActive };
  const answers = answersOf(...[...active].map((name) => serving(name, "", { list })), ...reports);
  const step = reconcile(list, { ...cluster, ...more }, answers);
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

test("a damaged member is removed only if it asks for that, and a quorum is left", () => {
  const step = (more: object, active = "ab"): string =>
    stepOfA({ list: "abcd", members: ABC, active, reports: [damaged("c", "abcd", more)] });
  assert.equal(step({}), "remove c");
  assert.equal(step({ clusterId: 0n }), "remove c");
  assert.equal(step({ clusterId: 7n }), "two-clusters");
  assert.equal(step({ wantsReplacement: false }), "member");
  assert.equal(step({ list: [{ name: "c", url: urlOf("x") }] }), "member");
  assert.equal(step({}, "a"), "no-quorum");
  assert.equal(step({}, "abc"), "member");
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

test("a learner that a person has added stays, also beside a listed one", () => {
  const story = { list: "a", members: [memberOf("a"), learner("x")], active: "a" };
  assert.equal(stepOfA(story), "settled");
  assert.equal(stepOfA({ ...story, list: "ab", reports: [empty("b", "ab")] }), "add b");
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
  assert.equal(stepOfA({ ...story, reports: leading({ clusterId: 2n }) }), "two-clusters");
});

for (const [voters, tooFew, enough] of [
  ["ab", "a", "ab"],
  ["abc", "a", "ab"],
  ["abcd", "ab", "abc"],
  ["abcde", "ab", "abc"],
] as const) {
  test(`of ${voters.length} voters, a change needs ${enough.length} active ones, and no learner counts`, () => {
    const story = { list: `${voters}x`, members: [...membersOf(voters), learner("x")] };
    assert.equal(stepOfA({ ...story, active: `${tooFew}x` }), "no-quorum");
    assert.equal(stepOfA({ ...story, active: `${enough}x` }), "promote x");
  });

  test(`of ${voters.length} voters, a removal needs ${enough.length} that have the list`, () => {
    const stepIfReadBy = (readers: string): string => {
      const reports = [...voters].map((name) =>
        serving(name, readers.includes(name) ? "a" : voters),
      );
      return stepOfA({ list: "a", members: membersOf(voters), active: voters, reports });
    };
    assert.equal(stepIfReadBy(tooFew), "lists-differ");
    assert.match(stepIfReadBy(enough), /^remove [b-e]/);
  });
}

const JOINING = { list: "ab", members: [memberOf("a"), learner("b")], active: "a" };
const QUEUED = { ...JOINING, list: "abc", reports: [empty("c", "abc")] };
const LEAVING = { list: "a", members: membersOf("ab"), active: "ab" };
const GONE = { isGone: () => true };

const roles = { r: "replica" } as const;
const REPLICA = { list: "abcr", roles, members: [...ABC, learner("r")], active: "abcr" };
const AWAY = { ...REPLICA, active: "abc", more: GONE };
const NEW = { ...AWAY, members: ABC, reports: [empty("r", "r")] };
const knowing = (name: string): Report => serving(name, "", { list: listOf("abcr", roles) });

const STORIES: readonly (readonly [claim: string, story: Story, step: string])[] = [
  ["a replica stays a learner", REPLICA, "settled"],
  ["a replica is not promoted for a silent voter", { ...REPLICA, active: "abr" }, "member"],
  ["a silent replica stays", AWAY, "member"],
  ["a replica is added", NEW, "add r"],
  ["a replica is added while a voter is down", { ...NEW, active: "ab" }, "add r"],
  [
    "a replica waits for a voter with an old list",
    { ...NEW, reports: [empty("r", "r"), serving("c", "abc")] },
    "lists-differ",
  ],
  [
    "a replica's lost disk is replaced",
    { ...AWAY, reports: [empty("r", "r", { id: 7n })] },
    "remove r",
  ],
  ["a damaged replica is replaced", { ...AWAY, reports: [damaged("r", "r")] }, "remove r"],
  [
    "a silent replica does not delay growing",
    { ...AWAY, list: "abcdr", reports: [empty("d", "d")] },
    "add d",
  ],
  ["a silent replica does not delay shrinking", { ...AWAY, list: "abr" }, "remove c"],
  ["a replica without its word is promoted", { ...REPLICA, roles: {} }, "promote r"],
  [
    "the leader's file alone promotes no replica",
    { ...REPLICA, roles: {}, reports: [knowing("r")] },
    "lists-differ",
  ],
  ["a replica without its line leaves", { ...REPLICA, list: "abc" }, "remove r"],
  [
    "the leader's file alone removes no replica",
    { ...AWAY, list: "abc", reports: [..."bc"].map(knowing) },
    "settled",
  ],
  [
    "a voter does not become a replica",
    { ...REPLICA, members: membersOf("abcr") },
    "voter-as-replica",
  ],
  [
    "a person's learner beside a replica is no cause to wait",
    { ...REPLICA, members: [...REPLICA.members, learner("x")], leader: "b" },
    "settled",
  ],
  [
    "an unlisted leader prefers a plain voter",
    { list: "bc", roles: { b: "follower" }, members: ABC, active: "abc" },
    "transfer c",
  ],
  [
    "a learner that lags is not promoted",
    { ...JOINING, active: "ab", more: { isCaughtUp: () => false } },
    "catching-up",
  ],
  ["a learner that has yet to start stays", { ...JOINING, reports: [empty("b", "ab")] }, "member"],
  ["a second learner waits for the first", QUEUED, "member"],
  ["a learner that is gone gives way", { ...QUEUED, more: GONE }, "remove b"],
  ["a learner that is gone stays while nobody waits", { ...JOINING, more: GONE }, "member"],
  ["an unlisted learner that is gone leaves", { ...JOINING, list: "a", more: GONE }, "remove b"],
  ["an unlisted learner with a file leaves", { ...JOINING, list: "a", active: "ab" }, "remove b"],
  [
    "a removed id is never added again",
    { ...QUEUED, members: membersOf("a"), more: { removedIds: [idOf("c")] } },
    "member",
  ],
  [
    "a learner does not get the lead",
    { ...JOINING, list: "b", active: "ab", more: { isCaughtUp: () => false } },
    "catching-up",
  ],
  [
    "another id does not confirm a list",
    { ...LEAVING, reports: [serving("b", "a", { id: 7n })] },
    "lists-differ",
  ],
  [
    "another cluster does not confirm a list",
    { ...LEAVING, reports: [serving("b", "a", { clusterId: 2n })] },
    "lists-differ",
  ],
  [
    "an inactive voter does not get the lead",
    { list: "bc", members: ABC, active: "ac", reports: [serving("b", "bc")] },
    "transfer c",
  ],
  [
    "without a leader nothing is settled",
    { ...LEAVING, list: "ab", more: { leader: 0n } },
    "no-quorum",
  ],
  [
    "a follower misses no inactive member",
    { list: "abc", members: ABC, active: "a", leader: "b" },
    "settled",
  ],
  [
    "a follower notices that the leader has another list",
    { ...LEAVING, list: "b", leader: "b", reports: [serving("b", "ab", { leader: idOf("b") })] },
    "lists-differ",
  ],
];

for (const [claim, story, step] of STORIES) test(claim, () => assert.equal(stepOfA(story), step));

test("a lost member is recognized by its URL, or else by its name", () => {
  const reports = [empty("c", "abc", { id: 7n })];
  for (const differing of [{ name: "x" }, { peerUrls: [urlOf("x")] }]) {
    const members = [...membersOf("ab"), memberOf("c", differing)];
    assert.equal(stepOfA({ list: "abc", members, active: "ab", reports }), "remove c");
  }
});

test("each line and each member is asked once", () => {
  assert.deepEqual(urlsToAsk(listOf("ab"), membersOf("bc")), [..."abc"].map(urlOf));
});
