import assert from "node:assert/strict";
import { test } from "node:test";
import { concatBytes, Prng, spareMemory } from "../../common/base/index.ts";
import { BufferPool, OutputBuffer } from "./output.ts";
import { SendQueue } from "./send-queue.ts";

function move(queue: SendQueue, out: OutputBuffer, bytes: number): void {
  const left = queue.bytes - bytes;
  while (queue.bytes > left) {
    queue.moveTo(out, Math.min(queue.bytes - left, queue.firstMessageBytes));
  }
}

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
    queue.endMessage(message.length);
    if (random.oneIn(10)) move(queue, out, random.below(queue.bytes));
  }
  move(queue, out, queue.bytes);
  assert.ok(Buffer.from(out.take()).equals(concatBytes(messages)));
  const buffers = new Set(take.mock.calls.map(({ result }) => result!.buffer));
  assert.ok(buffers.size > 0 && buffers.size < 20, `${buffers.size} buffers`);
});

test("a queue that is never empty keeps the length of each message, and none for an empty one", () => {
  const random = new Prng(2);
  const queue = new SendQueue();
  const out = new OutputBuffer(new BufferPool());
  const waiting: number[] = [];
  for (let step = 0; step < 5000; step++) {
    const length = random.below(20);
    queue.push(new Uint8Array(length));
    queue.endMessage(length);
    if (length > 0) waiting.push(length);
    while (waiting.length > 100 && !random.oneIn(3)) {
      assert.equal(queue.firstMessageBytes, waiting.shift());
      queue.moveTo(out, queue.firstMessageBytes);
    }
  }
});
