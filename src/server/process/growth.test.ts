import assert from "node:assert/strict";
import { test } from "node:test";
import { type GrowthInput, growthPercent } from "./growth.ts";

const MIB = 1024 * 1024;

const percent = (wish: GrowthInput["wish"], heapMib: number, memoryMib: number): number =>
  growthPercent({ wish, heapBytes: heapMib * MIB, memoryBytes: memoryMib * MIB });

test("a heap grows slowly in little memory, and as V8 likes in much", () => {
  const memories = [128, 512, 2304, 4096, Infinity];
  assert.deepEqual(
    memories.map((mib) => percent("usual", 10, mib)),
    [30, 30, 65, 0, 0],
  );
});

test("a wish for fast growth holds only while the heap is a small part of the memory", () => {
  const wishes = ["ample", "streaming", "usual"] as const;
  assert.deepEqual(
    wishes.map((wish) => percent(wish, 512, 4096)),
    [300, 100, 0],
  );
  assert.deepEqual(
    wishes.map((wish) => percent(wish, 513, 4096)),
    [30, 30, 30],
  );
});
