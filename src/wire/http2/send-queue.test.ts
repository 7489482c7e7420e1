import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng, spareMemory } from "../../common/base/index.ts";
import { FrameType } from "./frames.ts";
import { BufferPool, OutputBuffer } from "./output.ts";
import { SendQueue } from "./send-queue.ts";
import { parseFrames } from "./testkit.ts";

const STREAM = 7;

/** Moves up to `messages` whole messages as frames. */
function move(queue: SendQueue, out: OutputBuffer, messages: number): void {
  let count = queue.firstMessageBytes;
  out.frameHeader(count, FrameType.data, 0, STREAM);
  for (let i = 0; i < messages - 1 && queue.laterMessageBytes(i) < Infinity; i++) {
    count += queue.laterMessageBytes(i);
  }
  queue.moveTo(out, count);
}

test("short messages share reused buffers, and leave the queue unchanged, a frame each", (t) => {
  const take = t.mock.method(spareMemory, "take");
  const random = new Prng(1);
  const queue = new SendQueue();
  const out = new OutputBuffer(new BufferPool());
  const messages = Array.from({ length: 500 }, (_, i) =>
    new Uint8Array(1 + random.below(9000)).fill(i),
  );
  for (const message of messages) {
    queue.beginMessage(message.length, STREAM);
    queue.push(message);
    queue.beginMessage(0, STREAM);
    if (!random.oneIn(10)) continue;
    const left = random.below(queue.bytes);
    while (queue.bytes - queue.firstMessageBytes > left) move(queue, out, 1 + random.below(3));
  }
  if (queue.bytes > 0) move(queue, out, Infinity);
  const frames = parseFrames(out.take());
  assert.equal(frames.length, messages.length);
  for (const [i, { id, payload }] of frames.entries()) {
    assert.equal(id, STREAM);
    assert.ok(Buffer.from(payload).equals(messages[i]!));
  }
  const buffers = new Set(take.mock.calls.map(({ result }) => result!.buffer));
  assert.ok(buffers.size > 0 && buffers.size < 20, `${buffers.size} buffers`);
});

test("short messages that the queue owns take few buffers, and leave it in few copies", (t) => {
  const take = t.mock.method(spareMemory, "take");
  const queue = new SendQueue();
  const out = new OutputBuffer(new BufferPool());
  const copy = t.mock.method(out, "appendRegion");
  for (let i = 0; i < 200; i++) {
    queue.beginMessage(50, STREAM);
    queue.pushUncopied(new Uint8Array(50), "owned");
  }
  move(queue, out, Infinity);
  assert.equal(parseFrames(out.take()).length, 200);
  assert.deepEqual([take.mock.callCount(), copy.mock.callCount()], [2, 2]);
});
