import assert from "node:assert/strict";
import { test } from "node:test";
import { LeaseClock } from "./lease-clock.ts";

test("the clock keeps time while each allowance comes before the last one is used up", () => {
  const clock = new LeaseClock();
  for (const now of [1000, 1100, 1400]) clock.allow(now, 300);
  assert.equal(clock.at(1450), 1450);
});

test("the clock stands in a pause, even before anybody has noticed it, and then goes on", () => {
  const clock = new LeaseClock();
  clock.allow(1000, 300);
  assert.equal(clock.at(60_000), 1300);
  clock.allow(60_000, 300);
  assert.equal(clock.at(60_100), 1400);
});

test("time that a test skips counts", () => {
  const clock = new LeaseClock();
  clock.allow(1000, 300);
  clock.skip(60_000);
  assert.equal(clock.at(61_100), 61_100);
});
