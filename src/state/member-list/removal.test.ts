import assert from "node:assert/strict";
import { test } from "node:test";
import { judgeRemoval, type Removal } from "./removal.ts";
import type { InCluster, Report } from "./report.ts";
import { answersOf, empty, idOf, memberOf, membersOf, serving, standby } from "./testkit.ts";

const up = (name: string, more: object = {}): Report<InCluster> =>
  serving(name, "abc", { members: membersOf("abc"), leader: 0n, ...more });

const REMOVED = { removedIds: [idOf("c")] };
const LED = { leader: idOf("b") };
const LEARNER = { ...LED, members: [...membersOf("abd"), memberOf("c", { isLearner: true })] };

/** The story, what c knows, the answer of b, and the verdict. */
const ROWS: readonly (readonly [string, object, readonly Report[], Removal])[] = [
  ["b says so too", {}, [up("b", REMOVED)], "certain"],
  ["b is empty", {}, [empty("b", "abc")], "certain"],
  ["c has applied it", REMOVED, [up("b")], "certain"],
  ["b is silent", {}, [], "doubtful"],
  ["b is starting", {}, [standby("b", "abc")], "doubtful"],
  ["b and c can elect a leader", {}, [up("b")], "none"],
  ["b leads c", LED, [up("b", LED)], "refuted"],
  ["b leads c, and gives no report", LED, [], "none"],
  ["c is a learner, whose leader may be long gone", LEARNER, [], "doubtful"],
];

for (const [story, more, reports, expected] of ROWS) {
  test(`a's word that c was removed is judged "${expected}" if ${story}`, () => {
    const answers = answersOf(up("a", REMOVED), up("c", more), ...reports);
    assert.equal(judgeRemoval(up("c", more), answers, { wasRefused: false }), expected);
  });
}

test("a refused stream counts as such a word, and the report of another cluster does not", () => {
  assert.equal(judgeRemoval(up("c"), new Map(), { wasRefused: true }), "doubtful");
  const answers = answersOf(up("a", { ...REMOVED, clusterId: 7n }));
  assert.equal(judgeRemoval(up("c"), answers, { wasRefused: false }), "none");
});
