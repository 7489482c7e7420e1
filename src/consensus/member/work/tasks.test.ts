import assert from "node:assert/strict";
import { test } from "node:test";
import { Tasks } from "./tasks.ts";

/** Timers that fire when the test says so. */
class Timers {
  readonly sleeping = new Map<number, () => void>();
  now = 0;
  readonly errors: unknown[] = [];
  readonly tasks = new Tasks({
    time: {
      now: () => this.now,
      sleep: (ms) => new Promise<void>((wake) => this.sleeping.set(ms, wake)),
    },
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
  timers.tasks.every(250, () => done.push("long"));
  timers.tasks.every(100, () => done.push("b"));
  assert.deepEqual([...timers.sleeping.keys()], [100, 250]);
  await timers.fire(100);
  await timers.fire(100);
  await timers.fire(250);
  assert.equal(done.join(" "), "a b a b long");
});

test("work whose interval is a multiple of a timer's shares it, also if the timer is late", async () => {
  const timers = new Timers();
  const times: number[] = [];
  timers.tasks.every(100, () => {});
  timers.tasks.every(300, () => times.push(timers.now));
  for (timers.now of [100, 200, 299.5, 450, 600, 5000, 5100, 5200, 5300]) {
    assert.deepEqual([...timers.sleeping.keys()], [100]);
    await timers.fire(100);
  }
  assert.deepEqual(times, [299.5, 600, 5000, 5300]);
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
