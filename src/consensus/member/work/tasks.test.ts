import assert from "node:assert/strict";
import { test } from "node:test";
import { Tasks } from "./tasks.ts";

/** Timers that fire when the test says so. */
class Timers {
  readonly sleeping = new Map<number, () => void>();
  readonly errors: unknown[] = [];
  readonly tasks = new Tasks({
    time: { sleep: (ms) => new Promise<void>((wake) => this.sleeping.set(ms, wake)) },
    onFatal: (error) => this.errors.push(error),
  });

  async fire(ms: number): Promise<void> {
    this.sleeping.get(ms)!();
    this.sleeping.delete(ms);
    await new Promise((resolve) => setImmediate(resolve));
  }
}

test("work of the same interval shares a timer and is done in order, again and again", async () => {
  const timers = new Timers();
  const done: string[] = [];
  timers.tasks.every(100, () => done.push("a"));
  timers.tasks.every(500, () => done.push("long"));
  timers.tasks.every(100, () => done.push("b"));
  assert.deepEqual([...timers.sleeping.keys()], [100, 500]);
  await timers.fire(100);
  await timers.fire(100);
  await timers.fire(500);
  assert.equal(done.join(" "), "a b a b long");
});

test("a stop ends all of it, also between two pieces of work", async () => {
  const timers = new Timers();
  const done: string[] = [];
  timers.tasks.every(100, () => {
    done.push("a");
    timers.tasks.stop();
  });
  timers.tasks.every(100, () => done.push("b"));
  await timers.fire(100);
  assert.deepEqual([done.join(), timers.sleeping.size], ["a", 0]);
});

test("an error in any work stops the member", async () => {
  const { tasks, errors } = new Timers();
  const error = new Error("the disk is gone");
  tasks.spawn(Promise.reject(error));
  await new Promise((resolve) => setImmediate(resolve));
  assert.deepEqual([errors, tasks.isStopped()], [[error], true]);
});
