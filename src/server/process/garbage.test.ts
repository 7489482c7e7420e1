import assert from "node:assert/strict";
import { test } from "node:test";
import { GarbageEstimate } from "./garbage.ts";

const MIB = 1024 * 1024;

interface Load {
  readonly heapMib?: number;
  /** The garbage between two samples. */
  readonly garbageMib?: number;
  /** The spare buffers that are dropped before the tenth sample. */
  readonly droppedMib?: number;
}

/** Which of 24 samples lead to a collection, in a process with 200 MiB of buffers. */
function collections({ heapMib = 30, garbageMib = 0, droppedMib = 0 }: Load): number[] {
  const estimate = new GarbageEstimate();
  const due: number[] = [];
  for (let sample = 1, used = 200 * MIB, garbage = 0; sample <= 24; sample++) {
    const droppedBytes = sample === 10 ? droppedMib * MIB : 0;
    used -= droppedBytes;
    garbage += garbageMib * MIB + droppedBytes;
    if (estimate.isDue({ heapBytes: heapMib * MIB, bufferBytes: used + garbage, droppedBytes })) {
      due.push(sample);
      garbage = 0;
    }
  }
  return due;
}

test("an idle process collects nothing", () => {
  assert.deepEqual(collections({}), []);
});

test("the spare buffers of a burst are collected once, when they are dropped", () => {
  assert.deepEqual(collections({ droppedMib: 100 }), [10]);
});

test("steady traffic leaves about 16 MiB of garbage, and more only beside a large heap", () => {
  assert.deepEqual(collections({ garbageMib: 4 }), [5, 10, 15, 20]);
  assert.deepEqual(collections({ garbageMib: 4, heapMib: 160 }), [21]);
});

test("a busy process collects at every fourth sample at most", () => {
  assert.deepEqual(collections({ garbageMib: 60 }), [4, 8, 12, 16, 20, 24]);
});
