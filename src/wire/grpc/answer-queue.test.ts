import assert from "node:assert/strict";
import { test } from "node:test";
import { AnswerQueue } from "./answer-queue.ts";

test("the tokens of one connection take turns, and each keeps its order", () => {
  const queue = new AnswerQueue({ hasCapacity: () => true, mayWork: () => false });
  const made: string[] = [];
  const calls = ["a1", "a2", "a3", "a4", "b1", "c1", "b2"].map((name) => {
    const call = { isOpen: true, caller: { token: name[0] } };
    queue.add(call, () => made.push(name));
    return call;
  });
  queue.forget(calls[1]!);
  queue.forget(calls[5]!);
  while (queue.canStep) queue.step();
  assert.deepEqual(made, ["a1", "b1", "a3", "b2", "a4"]);
});

test("8 answers are in progress at a time, or 32 small ones", () => {
  const begun = [false, true].map((hasSmallAnswer) => {
    const queue = new AnswerQueue({ hasCapacity: () => true });
    let count = 0;
    for (let i = 0; i < 100; i++) queue.add({ isOpen: true, hasSmallAnswer }, () => count++);
    return count;
  });
  assert.deepEqual(begun, [8, 32]);
});
