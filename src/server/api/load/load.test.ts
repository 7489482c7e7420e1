import assert from "node:assert/strict";
import { test } from "node:test";
import { inSlices } from "../../../common/base/index.ts";
import type { ServerCall } from "../../../wire/grpc/index.ts";
import type { RangeRequest } from "../../../wire/proto/index.ts";
import type { MemoryPort } from "../context.ts";
import type { UnaryCall } from "../unary-call.ts";
import { ClientSlots } from "./client-slots.ts";
import { SharedWork } from "./shared-work.ts";
import { mayRead, shedding } from "./shedding.ts";

const turn = () => new Promise<void>((go) => setImmediate(go));

const callOf = (isOpen: boolean) => ({ isOpen }) as UnaryCall;

test("a thousand calls for the same work at once cost no more than two", async () => {
  const shared = new SharedWork();
  const replies: number[] = [];
  let done = 0;
  const work = async () => {
    const result = ++done;
    await turn();
    return () => replies.push(result);
  };
  const asked = [shared.ask("a", callOf(true), work)];
  await Promise.resolve();
  for (let i = 1; i < 1000; i++) asked.push(shared.ask("a", callOf(true), work));
  await Promise.all(asked);
  assert.equal(done, 2);
  assert.deepEqual([replies.length, replies.filter((result) => result === 1).length], [1000, 1]);
});

test("work that no client waits for any more is not begun", async () => {
  const shared = new SharedWork();
  const never = () => assert.fail("begun");
  await shared.ask("a", callOf(false), never);
});

/** A stream that ends when the test says so. */
class LongCall {
  isOpen = true;
  readonly caller: ServerCall["caller"];
  end = () => {};

  constructor(address: string) {
    this.caller = { address, token: undefined };
  }
}

test("a client has eight long streams at a time, and another client its own eight", async () => {
  const slots = new ClientSlots();
  const busy: LongCall[] = [];
  const begin = (address: string) => {
    const call = new LongCall(address);
    const work = () =>
      new Promise<void>((end) => {
        busy.push(call);
        call.end = end;
      });
    void slots.serve(call as unknown as ServerCall, work);
    return call;
  };
  const calls = Array.from({ length: 100 }, () => begin("a"));
  await turn();
  assert.equal(busy.length, 8);
  begin("b");
  assert.equal(busy.length, 9);
  // Calls that ended while they waited leave their slots to the others.
  for (const call of calls.slice(8, 98)) call.isOpen = false;
  calls[0]!.end();
  await turn();
  assert.deepEqual(busy.slice(9), [calls[98]]);
});

test("a read under way does no further slice once its call was reset", () => {
  const call = { isOpen: true };
  let slices = 0;
  const memory = { admits: () => true, waitFor: () => true as const };
  const read = shedding(
    inSlices(() => ++slices === 100),
    memory,
    call as UnaryCall,
  );
  read.next();
  call.isOpen = false;
  assert.deepEqual([read.next().done, slices], [true, 1]);
});

test("single keys and counts are read without memory to spare, and ranges are not", async () => {
  const memory = { waitFor: async () => false } as unknown as MemoryPort;
  const ask = (end: number[], countOnly: boolean) =>
    mayRead({ rangeEnd: Uint8Array.from(end), countOnly } as RangeRequest, memory);
  assert.deepEqual([ask([], false), ask([0], true), await ask([0], false)], [true, true, false]);
});

test("a read that is refused for lack of memory closes its slices", () => {
  const slices = inSlices(() => false);
  const read = shedding(slices, { admits: () => false }, callOf(true));
  assert.deepEqual(read.next(), { done: true, value: "tooManyRequests" });
  assert.equal(slices.next().done, true);
});
