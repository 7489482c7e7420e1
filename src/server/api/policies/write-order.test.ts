import assert from "node:assert/strict";
import { test } from "node:test";
import type { Slices } from "../../../common/base/index.ts";
import { WriteOrder } from "./write-order.ts";

function fixture() {
  const clock = { ms: 0 };
  const soon: (() => Slices<void>)[] = [];
  const events: string[] = [];
  const order = new WriteOrder({ now: () => clock.ms, runSoon: (work) => void soon.push(work) });
  const add = (name: string, { address = "a:1", user = "", bytes = 1 } = {}) => {
    const fail = (): void => void events.push(`${name} fails`);
    const call = { caller: { address, token: undefined }, isOpen: true, fail };
    const write = { call, user, bytes };
    const propose = function* (): Slices<void> {
      order.leave(write);
      events.push(name);
      yield;
    };
    return { call, hasJoined: order.join(write), checked: () => order.whenFirst(write, propose) };
  };
  const run = (): string[] => {
    for (const work of soon.splice(0)) Array.from(work());
    return events.splice(0);
  };
  return { order, clock, events, add, run };
}

test("a write waits only for earlier ones of its connection and its user", () => {
  const { order, add, run } = fixture();
  const first = add("first");
  add("second").checked();
  add("connection", { address: "a:2" }).checked();
  add("user", { user: "ann" }).checked();
  assert.deepEqual(run(), ["connection", "user"]);
  first.checked();
  assert.deepEqual(run(), ["first", "second"]);
  assert.ok(!order.hasWaiting(first.call.caller, ""));
});

test("a request without a check queues only behind waiting writes, and if there is room", () => {
  const { order, events, add, run } = fixture();
  const put = add("put");
  const revoke = (): boolean => order.afterWaiting(put.call, "", () => void events.push("revoke"));
  assert.equal(revoke(), true);
  assert.deepEqual(run(), []);
  put.checked();
  assert.deepEqual(run(), ["put", "revoke"]);
  assert.equal(revoke(), false);
  add("large", { bytes: 2 ** 28 }).checked();
  assert.equal(revoke(), false);
  assert.deepEqual(run(), ["large"]);
});

test("a write that is canceled, or has waited for a minute, makes way", () => {
  const { order, clock, add, run } = fixture();
  const canceled = add("canceled");
  add("late").checked();
  clock.ms = 60_001;
  add("new").checked();
  canceled.call.isOpen = false;
  order.tick();
  assert.deepEqual(run(), ["canceled fails", "late fails", "new"]);
});

test("a long queue slows its own connection, and a full one refuses no first write", () => {
  const { order, add } = fixture();
  const pauses = [999, 1, 1000].map((count) => {
    for (let i = 0; i < count; i++) add("");
    return order.pauseMsOf("a:1");
  });
  assert.deepEqual(pauses, [0, 5, 20]);
  assert.ok(add("", { bytes: 2 ** 28 }).hasJoined && !add("").hasJoined);
  assert.ok(add("", { address: "a:2" }).hasJoined);
  assert.deepEqual([order.pauseMsOf("a:1"), order.pauseMsOf("a:2")], [250, 0]);
});
