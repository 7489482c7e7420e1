import assert from "node:assert/strict";
import { fail, RPC } from "../../../wire/proto/index.ts";
import { serverTest } from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Server } from "../../../../test/reliability/sim/scripted/server.ts";
import { RemoteCall } from "../unary-call.ts";
import { WaitingWrites } from "./waiting-writes.ts";

function fixture(server: Server) {
  const queue = new WaitingWrites(server.member);
  const add = (bytes = 1) => {
    const call = server.open(RPC.KV.Put);
    const write = { call, isBlocked: true, isResumed: false };
    const resume = function* () {
      write.isResumed = true;
      yield undefined;
    };
    const unary = new RemoteCall(call, server.member);
    const giveUp = () => unary.fail(fail("tooManyRequests"));
    return queue.add({ call: unary, bytes, isBlocked: () => write.isBlocked, resume, giveUp })
      ? write
      : undefined;
  };
  return { queue, add };
}

serverTest(
  "writes go on in order, and one that is blocked for five seconds is refused",
  async ({ leader, sleep }) => {
    const { queue, add } = fixture(leader);
    const writes = [add()!, add()!, add()!, add()!] as const;
    const after = async (ms: number) => {
      await sleep(ms);
      queue.wake();
      await sleep(1);
      return writes.map(({ call, isResumed }) => (isResumed ? "resumed" : call.outcome));
    };
    writes[0].call.cancel();
    writes[1].isBlocked = writes[3].isBlocked = false;
    assert.deepEqual(await after(4998), ["contextCanceled", "resumed", "open", "open"]);
    assert.deepEqual(await after(2), ["contextCanceled", "resumed", "tooManyRequests", "resumed"]);
    assert.ok(queue.isEmpty);
  },
);

serverTest(
  "a queue holds 4,096 writes or 64 MiB, and has room again when one has left",
  async ({ leader, sleep }) => {
    for (const [count, size] of [
      [4096, 1],
      [4, 2 ** 24],
    ] as const) {
      const { queue, add } = fixture(leader);
      const writes = Array.from({ length: count + 1 }, () => add(size));
      assert.equal(writes.indexOf(undefined), count);
      writes[0]!.isBlocked = false;
      queue.wake();
      await sleep(1);
      assert.ok(add(size) !== undefined && add(1) === undefined);
    }
  },
);
