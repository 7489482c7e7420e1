import assert from "node:assert/strict";
import { test } from "node:test";
import { logHangsDuring } from "./log-messages.ts";

test("a file call that holds up the start is named, and calls that come and go are not", async () => {
  const hanging = { doing: "sync", path: "/data/member/snap/db" };
  const calls = [{ doing: "read", path: "/data/member/wal/0.wal" }, hanging, hanging];
  const io = { oldestCall: calls.shift() };
  const start = Promise.withResolvers<void>();
  const sleep = async (): Promise<void> => {
    io.oldestCall = calls.shift();
    if (io.oldestCall === undefined) start.resolve();
  };
  const named: unknown[] = [];
  await logHangsDuring(start.promise, io, { sleep }, { error: (_, fields) => named.push(fields) });
  assert.deepEqual(named, [{ call: "sync", path: hanging.path }]);
});
