import assert from "node:assert/strict";
import { test } from "node:test";
import { concatBytes, Prng, spareMemory } from "../../common/base/index.ts";
import { BufferPool, OutputBuffer } from "./output.ts";
import { SendQueue } from "./send-queue.ts";

test("short messages share reused buffers, and leave the queue unchanged", (t) => {
  const take = t.mock.method(spareMemory, "take");
  const random = new Prng(1);
  const queue = new SendQueue();
  const out = new OutputBuffer(new BufferPool());
  const messages = Array.from({ length: 500 }, (_, i) =>
    new Uint8Array(1 + random.below(9000)).fill(i),
  );
  for (const message of messages) {
    queue.push(message);
    if (random.oneIn(10)) queue.moveTo(out, random.below(queue.bytes));
  }
  queue.moveTo(out, queue.bytes);
  assert.ok(Buffer.from(out.take()).equals(concatBytes(messages)));
  const buffers = new Set(take.mock.calls.map(({ result }) => result!.buffer));
  assert.ok(buffers.size > 0 && buffers.size < 20, `${buffers.size} buffers`);
});
