import assert from "node:assert/strict";
import { test } from "node:test";
import { LoopCpu } from "./cpu.ts";

test("a loop is starved while it mostly waits for a processor, and not when idle or busy", () => {
  const total = { now: 0, idleMs: 0, usedMs: 0 };
  const cpu = new LoopCpu({
    now: () => total.now,
    idleMs: () => total.idleMs,
    usedMs: () => total.usedMs,
  });
  const isStarvedAfter = ({ idleMs = 0, usedMs = 0, waitedMs = 0 }): boolean => {
    total.now += idleMs + usedMs + waitedMs;
    total.idleMs += idleMs;
    total.usedMs += usedMs;
    return cpu.isStarved();
  };
  assert.equal(isStarvedAfter({ waitedMs: 1000 }), false, "the start");
  assert.equal(isStarvedAfter({ usedMs: 300, waitedMs: 700 }), false, "a shared core");
  assert.equal(isStarvedAfter({ idleMs: 400, usedMs: 30, waitedMs: 570 }), false, "it keeps up");
  assert.equal(isStarvedAfter({ waitedMs: 100 }), false, "one pause");
  assert.equal(isStarvedAfter({ usedMs: 20, waitedMs: 400 }), true);
  assert.equal(isStarvedAfter({ usedMs: 1 }), true, "the same window");
  assert.equal(isStarvedAfter({ idleMs: 500 }), false);
});
