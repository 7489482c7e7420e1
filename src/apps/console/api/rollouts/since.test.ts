import assert from "node:assert/strict";
import { test } from "node:test";
import { sinceOf } from "./since.ts";

const MINUTE = 60_000;
const nowMs = Date.UTC(2030, 0, 1);
const [keyMs, since, reportMs] = [nowMs - 9 * MINUTE, nowMs - 8 * MINUTE, nowMs - 7 * MINUTE];
const times = { nowMs, keyMs, reportMs, awaitedMs: keyMs };

test("a state dates from the machine's time, except that behind dates from the change", () => {
  for (const state of ["current", "staged", "failed"] as const) {
    assert.equal(sinceOf({ state, since }, times), since);
    assert.equal(sinceOf({ state, since }, { nowMs }), since);
  }
  assert.equal(sinceOf({ state: "behind", since }, times), keyMs);
  assert.equal(sinceOf({ state: "behind", since }, { nowMs }), undefined);
});

test("a reporter of an older release gets no time", () => {
  assert.equal(sinceOf({ state: "current" }, times), undefined);
  assert.equal(sinceOf({ state: "behind" }, times), undefined);
});

test("an impossible time gives way to that of the report, or to none", () => {
  for (const wrong of [1000, keyMs - MINUTE, reportMs + MINUTE, nowMs + MINUTE])
    assert.equal(sinceOf({ state: "current", since: wrong }, times), reportMs);
  assert.equal(sinceOf({ state: "failed", since: nowMs + MINUTE }, { nowMs }), undefined);
});

test("a failure may be older than the key's last change", () => {
  assert.equal(sinceOf({ state: "failed", since: keyMs - MINUTE }, times), keyMs - MINUTE);
});
