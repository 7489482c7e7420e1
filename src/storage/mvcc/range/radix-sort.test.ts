import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../common/base/index.ts";
import { type Column, RadixSort } from "./radix-sort.ts";

test("a radix sort gives the order of a stable sort by its columns, in slices", () => {
  const random = new Prng(1);
  for (const length of [0, 1, 300, 20_000]) {
    for (const max of [256, 2 ** 32 + 100, Number.MAX_SAFE_INTEGER]) {
      const column = (top: number): Column => ({
        values: Float64Array.from({ length }, () => top - random.below(257)),
        max: top,
      });
      const [first, second] = [column(max), column(300)];
      const sort = new RadixSort(length, [first, second]);
      let slices = 1;
      while (!sort.step()) slices++;
      const expected = Int32Array.from({ length }, (_, i) => i).toSorted(
        (a, b) => first.values[a]! - first.values[b]! || second.values[a]! - second.values[b]!,
      );
      assert.deepEqual(sort.items, expected);
      assert.equal(slices > 1, length === 20_000);
    }
  }
});
