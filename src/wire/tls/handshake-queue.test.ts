import assert from "node:assert/strict";
import { test } from "node:test";
import {
  BEGUN_MAX,
  type Handshake,
  HandshakeQueue,
  UNDER_WAY_MAX,
  WAITING_MAX,
} from "./handshake-queue.ts";

/** A handshake that never ends by itself. */
class Stalled implements Handshake {
  state: "waiting" | "read" | "suspended" | "dropped" = "waiting";
  readonly begin = (): void => void (this.state = "read");
  readonly resume = this.begin;
  readonly suspend = (): void => void (this.state = "suspended");
  readonly drop = (): void => void (this.state = "dropped");
}

function queueOf(count: number) {
  const steps: (() => void)[] = [];
  const queue = new HandshakeQueue((step) => steps.push(step));
  const all = Array.from({ length: count }, () => new Stalled());
  for (const handshake of all) queue.join(handshake);
  const step = (times = 1): void => {
    for (let i = 0; i < times; i++) steps.shift()?.();
  };
  const those = (wanted: Stalled["state"]) => all.filter(({ state }) => state === wanted);
  return { queue, all, steps, step, those };
}

test("a lone handshake begins at once, and the queue then comes to rest", () => {
  const { all, steps, step } = queueOf(1);
  assert.equal(all[0]!.state, "read");
  step();
  assert.equal(steps.length, 0);
});

test("each step begins one handshake, however many stall, and at most 8 are read", () => {
  const { step, those } = queueOf(500);
  for (let begun = 1; begun <= 500; begun++) {
    assert.equal(those("waiting").length, 500 - begun);
    assert.equal(those("read").length, Math.min(begun, UNDER_WAY_MAX));
    step();
  }
});

test("handshakes that have begun are all read in rotation", () => {
  const { step, those } = queueOf(10 * UNDER_WAY_MAX);
  step(10 * UNDER_WAY_MAX);
  const read = new Set<Stalled>();
  for (let i = 0; i < 10; i++) {
    step();
    for (const handshake of those("read")) read.add(handshake);
  }
  assert.equal(read.size, 10 * UNDER_WAY_MAX);
});

test("a connection that leaves the queue is read from then on", () => {
  const { queue, all, step, steps, those } = queueOf(20);
  step(20);
  for (const handshake of all) queue.leave(handshake);
  step();
  assert.deepEqual([those("read").length, steps.length], [20, 0]);
});

test("neither the first client of a storm nor one that comes after it waits for the rest", () => {
  const { all, step } = queueOf(1000);
  step(2);
  assert.deepEqual([all[1]!.state, all.at(-1)!.state], ["read", "read"]);
});

test("at each bound the oldest handshake is dropped", () => {
  const { all, step, those } = queueOf(1 + WAITING_MAX + 1);
  assert.deepEqual(
    those("dropped").map((one) => all.indexOf(one)),
    [1],
  );
  step(BEGUN_MAX);
  assert.deepEqual(
    those("dropped").map((one) => all.indexOf(one)),
    [0, 1],
  );
});
