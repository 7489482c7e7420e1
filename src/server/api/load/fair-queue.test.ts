import assert from "node:assert/strict";
import { test } from "node:test";
import { fail } from "../../../wire/proto/index.ts";
import { FairQueue, JOBS_MAX } from "./fair-queue.ts";

const newQueue = () => new FairQueue({ spawn: () => {}, nextTurn: async () => {} });
const from = (address: string) => ({ caller: { address, token: undefined }, isOpen: true });

test("a host that fills the queue from many ports neither displaces nor delays another", async () => {
  const queue = newQueue();
  let done = 0;
  const flood = Array.from({ length: JOBS_MAX + 10 }, (_, port) =>
    queue.run(from(`[::1]:${port}`), async () => ++done),
  );
  assert.equal(await queue.run(from("127.0.0.2:1"), async () => done), 2);
  const refused = (await Promise.all(flood)).filter((each) => each === fail("tooManyRequests"));
  assert.deepEqual([done, refused.length], [JOBS_MAX, 10]);
});

test("the job of a call that has ended is not run", async () => {
  const queue = newQueue();
  const call = from("@");
  void queue.run(from("@"), async () => {});
  const skipped = queue.run(call, async () => assert.fail("run"));
  call.isOpen = false;
  assert.equal(await skipped, fail("contextCanceled"));
});

test("a job that follows a burst from its own host does not wait for the whole burst", async () => {
  const queue = newQueue();
  let done = 0;
  for (let i = 0; i < 1000; i++) void queue.run(from("@"), async () => ++done);
  assert.equal(await queue.run(from("@"), async () => done), 2);
});

test("a queue that has overflowed has all of its room again afterwards", async () => {
  let idle: Promise<unknown> | undefined;
  const queue = new FairQueue({ spawn: (work) => (idle = work), nextTurn: async () => {} });
  const call = { caller: { address: "a:1", token: undefined }, isOpen: true };
  for (let round = 0; round < 2; round++) {
    const results = await Promise.all(
      Array.from({ length: JOBS_MAX + 3 }, () => queue.run(call, async () => "done")),
    );
    assert.equal(results.filter((result) => result === "done").length, JOBS_MAX + 1);
    await idle;
  }
});

test("a flood in one name, from any hosts, delays another user's job by two jobs", async () => {
  const queue = newQueue();
  let done = 0;
  const flood = () => {
    for (let i = 0; i < 100; i++) void queue.run(from(`h${i % 10}:1`), async () => ++done, "shop");
  };
  flood();
  const other = queue.run(from("h0:1"), async () => done, "billing");
  flood();
  assert.equal(await other, 2);
});
