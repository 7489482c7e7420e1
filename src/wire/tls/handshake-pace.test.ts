import assert from "node:assert/strict";
import { test } from "node:test";
import { HandshakePace } from "./handshake-pace.ts";

/** Handshakes of 2 ms that begin in 10 s, while other work takes this share of the other time. */
function begunBeside(share: number): number {
  const times = { active: 0, idle: 0 };
  const pace = new HandshakePace(() => ({ ...times }));
  let begun = 0;
  while (times.active + times.idle < 10_000) {
    if (pace.admits()) {
      begun++;
      times.active += 2;
    }
    times.active += share;
    times.idle += 1 - share;
  }
  return begun;
}

test("handshakes get the time that other work leaves, and 40 a second if it leaves none", () => {
  const perSecond = [0, 0.25, 1].map((share) => Math.floor(begunBeside(share) / 100) * 10);
  assert.deepEqual(perSecond, [250, 200, 40]);
});
