import assert from "node:assert/strict";
import { test } from "node:test";
import { OwnProgress, type OwnProgressOptions } from "./own-progress.ts";

type Disk = OwnProgressOptions["diskMonitor"];
const IDLE: Disk = { isApplyingStuck: false, isLogSlow: false, refusal: undefined, waitMs: 0 };

/** The activity, the delay and the lag of the clock after ticks at these times. */
function after(times: number[], disk: Partial<Disk> = {}): [string, number, number] {
  let now = 0;
  const progress = new OwnProgress({
    diskMonitor: { ...IDLE, ...disk },
    receivesSnapshot: () => false,
    time: { now: () => now },
    tickMs: 100,
    electionMs: 1000,
    requestTimeoutMs: 4000,
  });
  for (now of times) progress.ticked();
  return [progress.report.activity, progress.report.delayMs, progress.clockLagMs];
}

test("a pause counts beyond the allowance and up to an election timeout, and decays", () => {
  assert.deepEqual(after([5000, 5300]), ["idle", 0, 0]);
  assert.deepEqual(after([0, 9000]), ["idle", 700, 700]);
  assert.deepEqual(after([0, 460, 710]), ["idle", 150, 150]);
});

test("a wait for the disk delays the lease clock only if nothing is applied", () => {
  assert.deepEqual(after([0, 100], { waitMs: 1 }), ["busy", 100, 0]);
  assert.deepEqual(after([0, 100], { waitMs: 1, isApplyingStuck: true }), ["busy", 100, 100]);
});

test("a member reports a stall once entries have waited for half a request timeout", () => {
  assert.equal(after([0], { waitMs: 2000, isLogSlow: true })[0], "busy");
  assert.equal(after([0], { waitMs: 2001, isLogSlow: true })[0], "stalled");
  assert.equal(after([0], { waitMs: 2001, isApplyingStuck: true })[0], "stalled");
  assert.equal(after([0], { waitMs: 2001 })[0], "busy");
});
