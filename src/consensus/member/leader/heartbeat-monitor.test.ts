import assert from "node:assert/strict";
import { test } from "node:test";
import { HeartbeatMonitor } from "./heartbeat-monitor.ts";
import { MemberMetrics } from "../checks/metrics.ts";

function newWorld() {
  let now = 0;
  const warned: object[] = [];
  const metrics = new MemberMetrics();
  const watch = new HeartbeatMonitor({
    tickMs: 100,
    time: { now: () => now },
    logger: { info: () => {}, warn: (_: string, fields?: object) => warned.push(fields!) },
    text: { duration: (ms) => `${ms}ms`, bytes: String, timeAgo: String },
    metrics,
  });
  return { watch, warned, metrics, pass: (ms: number) => (now += ms) };
}

test("a heartbeat that leaves more than two intervals after the one before is late", () => {
  const { watch, warned, metrics, pass } = newWorld();
  watch.sent(0x1fn);
  pass(200);
  watch.sent(0x1fn);
  assert.equal(metrics.heartbeatsLate, 0);
  pass(260);
  watch.sent(0x2fn);
  watch.sent(0x1fn);
  assert.equal(metrics.heartbeatsLate, 1);
  assert.deepEqual(warned, [
    {
      to: "1f",
      "heartbeat-interval": "100ms",
      "expected-duration": "200ms",
      "exceeded-duration": "60ms",
    },
  ]);
});

test("the time in which another led does not count", () => {
  const { watch, metrics, pass } = newWorld();
  watch.sent(1n);
  pass(5000);
  watch.restart();
  watch.sent(1n);
  assert.equal(metrics.heartbeatsLate, 0);
});
