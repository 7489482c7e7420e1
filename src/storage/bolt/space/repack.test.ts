import assert from "node:assert/strict";
import { test } from "node:test";
import { withSliceOf } from "../../../common/base/testkit.ts";
import { countOf } from "../node.ts";
import { finish } from "../testkit.ts";
import { type LeafSize, nextGroup } from "./repack.ts";
import { filled, PAGES_MAX } from "./testkit.ts";

/** A digit is a leaf of one page that would gain so many tenths of it; x is being changed. */
function leavesOf(text: string): (LeafSize | undefined)[] {
  return [...text].map((one) => (one === "x" ? undefined : { length: 1, gain: Number(one) / 10 }));
}

const GROUPS = [
  ["a group begins and ends with a sparse leaf", "0055050", 64, "5505"],
  ["leaves that gain no page together stay", "0404000", 64, undefined],
  ["full leaves are not rewritten for a small gain", "500000000005", 64, undefined],
  ["a leaf that is being changed ends a group", "5x555x5", 64, "555"],
  ["a group is as long as the room allows", "55555555", 5, "55555"],
  ["without room, it is the shortest that gains a page", "44444444", 0, "444"],
] as const;

for (const [claim, text, room, expected] of GROUPS) {
  test(claim, () => {
    const group = nextGroup(leavesOf(text), 0, { room, pagesMax: 64 }, 1 / 8);
    assert.equal(group && text.slice(group.from, group.to), expected);
  });
}

test("each merge of leaves invalidates the cursors, which would otherwise skip keys", () => {
  const store = filled(600, 300);
  store.thin((number) => number % 3 === 0);
  const { db, source } = store;
  const bucket = db.bucket("key");
  const cursor = bucket.cursor();
  const countLeaves = (): number => countOf(bucket.tree.rootLevel());
  const leavesAtFirst = countLeaves();
  let leaves = leavesAtFirst;
  const betweenSlices = (): void => {
    if (countLeaves() < leaves) assert.throws(() => cursor.next(), /must be placed again/);
    leaves = countLeaves();
    cursor.first();
  };
  cursor.first();
  db.defragment();
  withSliceOf(1, () => finish(source, db.shrink(PAGES_MAX, "ample"), betweenSlices));
  assert.ok(leaves < leavesAtFirst, "leaves were merged");
});
