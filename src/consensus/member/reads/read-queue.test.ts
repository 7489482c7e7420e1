import assert from "node:assert/strict";
import { test } from "node:test";
import { fail } from "../../../wire/proto/index.ts";
import { recorder } from "../testkit.ts";
import { ReadQueue } from "./read-queue.ts";

const TIMEOUT_MS = 7000;

const at = (index: number) => ({ index, term: 1 });

test("a reader waits until the index of its batch is applied", () => {
  const reads = new ReadQueue();
  const reader = recorder();
  reads.add(reader);
  reads.begin(1n, 0);
  reads.release(at(100));
  assert.deepEqual(reader.told, []);
  assert.ok(reads.confirm(1n, at(101)));
  reads.release(at(100));
  assert.deepEqual(reader.told, []);
  reads.release(at(101));
  reads.release(at(101));
  assert.deepEqual(reader.told, ["ready"]);
});

test("raft is asked for one batch at a time, and later reads share the next one", () => {
  const reads = new ReadQueue();
  const [early, late] = [recorder(), recorder()];
  reads.add(early);
  reads.begin(1n, 0);
  reads.add(late);
  assert.ok(!reads.mayBegin);
  reads.confirm(1n, at(5));
  assert.ok(reads.mayBegin);
  reads.begin(2n, 0);
  reads.confirm(2n, at(6));
  reads.release(at(5));
  assert.deepEqual([early.told, late.told], [["ready"], []]);
  reads.release(at(6));
  assert.deepEqual(late.told, ["ready"]);
});

test("a question that raft dropped is repeated, and either answer counts", () => {
  const reads = new ReadQueue();
  const reader = recorder();
  reads.add(reader);
  reads.begin(1n, 0);
  reads.askAgain(2n);
  assert.ok(!reads.confirm(3n, at(1)), "an answer from another life");
  assert.ok(reads.confirm(1n, at(1)));
  assert.ok(!reads.isAsking);
  assert.ok(!reads.confirm(2n, at(1)));
  reads.release(at(1));
  assert.deepEqual(reader.told, ["ready"]);
});

test("a read without an answer of raft times out", () => {
  const reads = new ReadQueue();
  const reader = recorder();
  reads.add(reader);
  reads.begin(1n, 10);
  reads.expire(TIMEOUT_MS, TIMEOUT_MS);
  assert.deepEqual(reader.told, []);
  reads.expire(TIMEOUT_MS + 10, TIMEOUT_MS);
  assert.deepEqual(reader.told, ["etcdserver: request timed out"]);
});

test("when the member stops all reads fail", () => {
  const reads = new ReadQueue();
  const [waiting, arriving] = [recorder(), recorder()];
  reads.add(waiting);
  reads.begin(1n, 0);
  reads.add(arriving);
  reads.failAll({ code: 14, message: "stopped" });
  assert.deepEqual([waiting.told, arriving.told], [["stopped"], ["stopped"]]);
});

test("other members share the batch of the leader, and get the index when it is confirmed", () => {
  const reads = new ReadQueue();
  const heard: number[] = [];
  reads.addOther((index) => heard.push(index));
  assert.ok(reads.mayBegin);
  reads.begin(1n, 0);
  // Too late for the unanswered batch, whose index may be too low for this read.
  reads.addOther((index) => heard.push(-index));
  assert.ok(!reads.mayBegin);
  assert.ok(reads.confirm(1n, at(7)));
  assert.deepEqual(heard, [7]);
  assert.ok(reads.mayBegin);
  reads.begin(2n, 0);
  reads.failAll(fail("stopped"));
  assert.deepEqual(heard, [7]);
});

test("a batch takes 100,000 reads, and 1,000 requests of other members", () => {
  const queue = new ReadQueue();
  const waiter = recorder();
  let answered = 0;
  const refusals = Array.from({ length: 100_001 }, () => queue.add(waiter));
  for (let i = 0; i <= 1000; i++) queue.addOther(() => answered++);
  queue.begin(1n, 0);
  queue.confirm(1n, at(5));
  assert.deepEqual([refusals.indexOf(fail("tooManyRequests")), answered], [100_000, 1000]);
});
