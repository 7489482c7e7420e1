import assert from "node:assert/strict";
import fs from "node:fs";
import { test, type TestContext } from "node:test";
import { SliceBudget } from "../../common/base/index.ts";
import { nodeFileIo } from "./file-io.ts";

/** The usual cost of a step that reads. A slice has time for 250 of them. */
const STEP_NANOSECONDS = 4000;

/** Returns a function that makes a read, which takes `ms` by the clock of the process. */
function slowReads(t: TestContext): (ms: number) => void {
  let [now, readMs] = [0, 0];
  t.mock.method(performance, "now", () => now);
  t.mock.method(fs, "readSync", () => ((now += readMs), 1));
  return (ms) => {
    readMs = ms;
    nodeFileIo.readSync(-1, new Uint8Array(1), 0);
  };
}

function stepsOfSlice(budget: SliceBudget, step: () => void): number {
  let steps = 0;
  for (; !budget.isSpent(); steps++) {
    budget.spend(STEP_NANOSECONDS);
    step();
  }
  return steps;
}

test("reads that wait for the disk end a slice by the time that they really take", (t) => {
  const [read, budget] = [slowReads(t), new SliceBudget()];
  const steps = [0.003, 0.25, 10, 0.003].map((ms) => stepsOfSlice(budget, () => read(ms)));
  assert.deepEqual(steps, [250, 4, 1, 250]);
});

test("slow reads of other work between two slices do not shorten the second", (t) => {
  const [read, budget] = [slowReads(t), new SliceBudget()];
  const sliceAfterRead = (): number => (read(10), stepsOfSlice(budget, () => {}));
  assert.deepEqual([sliceAfterRead(), sliceAfterRead()], [250, 250]);
});
