import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesToText, textToBytes } from "../../common/base/index.ts";
import { type PermissionTree, reaches, treeOf } from "./inverted-ranges.ts";

/** "ac" is the interval from a up to c, and "a" has no end. */
function tree(intervals: string): PermissionTree | undefined {
  return treeOf(
    intervals.split(" ").map((text) => {
      const [start, end] = [...text].map(textToBytes);
      return { start: start!, end };
    }),
  );
}

/** Red nodes are in upper case. */
function shapeOf(node: PermissionTree | undefined): string {
  if (node === undefined) return "-";
  const text = bytesToText(node.start) + (node.end ? bytesToText(node.end) : "");
  const name = node.isRed ? text.toUpperCase() : text;
  const [left, right] = node.children;
  return left || right ? `(${shapeOf(left)} ${name} ${shapeOf(right)})` : name;
}

test("insertions recolour and rotate as in a red-black tree", () => {
  for (const [intervals, shape] of [
    ["a b c", "(A b C)"],
    ["c b a", "(A b C)"],
    ["a c b", "(A b C)"],
    ["c a b", "(A b C)"],
    ["a b c d", "(a b (- c D))"],
    ["a b c d e", "(a b (C d E))"],
    ["a b c d e f", "(a b (c D (- e F)))"],
    ["a b c d e f g h", "((a B c) d (e F (- g H)))"],
    ["ac ab a", "(AB ac A)"],
    ["ab ab", "(- ab AB)"],
  ] as const)
    assert.equal(shapeOf(tree(intervals)), shape, intervals);
});

test("the search stops at an interval that lies between the end and the key", () => {
  for (const [intervals, key, end, expected] of [
    ["bd", "b", "a", true],
    ["bd", "d", "a", false],
    ["b", "z", "a", true],
    ["mn bd", "c", "a", true],
    ["bc mn", "m", "b", false],
    ["bc mn", "m", "c", true],
    ["bc az", "m", "c", true],
  ] as const)
    assert.equal(reaches(tree(intervals), textToBytes(key), textToBytes(end)), expected, intervals);
});
