import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { choose, leadsBack } from "../tcp-gateway/tcp-gateway.ts";
import { Admission } from "./admission.ts";
import { Batches } from "./batches.ts";
import { RangeCache } from "./range-cache.ts";
import { spanOf } from "./spans.ts";

const span = (key: string, end = "") =>
  spanOf({ key: Buffer.from(key), rangeEnd: Buffer.from(end) });
const RESPONSE = Uint8Array.of(1);

test("callers share a run, but never one that began before they asked", async () => {
  const batches = new Batches<number>();
  let runs = 0;
  const ask = () => batches.ask("k", () => turn(++runs));
  assert.deepEqual(await Promise.all([ask(), ask(), ask()]), [1, 2, 2]);
  assert.equal(await ask(), 3);
});

test("a write drops the cached ranges that it touches, also those that are on their way", () => {
  const cache = new RangeCache(() => 0);
  const spans = { a: span("a"), ab: span("a", "b"), ac: span("a", "c"), rest: span("a", "\0") };
  for (const [name, keys] of Object.entries(spans)) cache.reserve(name, keys)(RESPONSE);
  const store = cache.reserve("b", span("b"));
  cache.invalidate(span("b"));
  store(RESPONSE);
  assert.deepEqual(
    [...Object.keys(spans), "b"].filter((name) => cache.get(name)),
    ["a", "ab"],
  );
});

test("the cache is bounded in entries, bytes and age", () => {
  let nowMs = 0;
  const cache = new RangeCache(() => nowMs);
  for (let i = 0; i < 3000; i++) cache.reserve(`${i}`, span("k"))(RESPONSE);
  assert.equal(cache.size, 2048);
  const large = new Uint8Array(7 * 1024 * 1024);
  for (let i = 0; i < 10; i++) cache.reserve(`large ${i}`, span("k"))(large);
  assert.equal(cache.size, 4);
  nowMs = 1000;
  assert.equal(cache.size, 0);
});

test("a client at its share of waiting calls is refused, and others are not", () => {
  const admission = new Admission();
  let calls = 0;
  while (admission.enter("greedy", 1)) calls++;
  assert.deepEqual([calls, admission.enter("other", 1)], [40_000, true]);
  admission.leave("greedy", 1);
  assert.ok(admission.enter("greedy", 1));
});

test("the gateway chooses by priority first, then by weight", () => {
  const targets = [
    [2, 100],
    [1, 3],
    [1, 1],
  ].map(([priority, weight], port) => ({ host: "h", port, priority: priority!, weight: weight! }));
  assert.deepEqual(
    [0, 0.74, 0.76, 0.999].map((random) => choose(targets, 0, random).port),
    [1, 1, 2, 2],
  );
});

test("every spelling of the listener's own address leads back to it", () => {
  for (const [address, own, expected] of [
    ["::ffff:127.0.0.1", "127.0.0.1", true],
    ["0.0.0.0", "127.0.0.1", true],
    ["0:0::1", "::1", true],
    ["127.0.0.2", "0.0.0.0", true],
    ["127.0.0.2", "127.0.0.1", false],
    ["203.0.113.77", "::", false],
  ] as const) {
    assert.equal(leadsBack(address, 1, { addresses: [own], port: 1 }), expected, address);
    assert.equal(leadsBack(address, 2, { addresses: [own], port: 1 }), false);
  }
});
