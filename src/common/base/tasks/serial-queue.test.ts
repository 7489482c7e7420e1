import assert from "node:assert/strict";
import { test } from "node:test";
import { SerialQueue } from "./serial-queue.ts";

test("a task begins when the one before it has ended, even with a failure", async () => {
  const queue = new SerialQueue();
  const gate = Promise.withResolvers<void>();
  let runs = 0;
  const first = queue.run(() => gate.promise);
  const second = queue.run(async () => ++runs);
  await new Promise(setImmediate);
  assert.equal(runs, 0);
  gate.reject(new Error("failed"));
  await queue.idle();
  assert.equal(runs, 1);
  await assert.rejects(first, /failed/);
  assert.equal(await second, 1);
});
