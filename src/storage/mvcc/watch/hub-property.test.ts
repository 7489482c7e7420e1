import { test } from "node:test";
import { runWorld } from "./random/testkit.ts";

test("random watchers see exactly what happened: ordered, unique, whole, atomic, resumable", () => {
  for (let seed = 0; seed < 120; seed++) runWorld(seed, { steps: 150, burst: 1 });
});

test("the same where requests for progress meet backlogs", () => {
  const options = { steps: 100, burst: 1, isLive: true, sentAtOnceMax: 0 };
  for (let seed = 0; seed < 120; seed++) runWorld(seed, options);
});

test("the same where a few values fill a pass", () => {
  for (let seed = 0; seed < 6; seed++) runWorld(seed, { steps: 40, burst: 3, valueBytes: 270_000 });
});

test("the same over the real store", () => {
  for (let seed = 0; seed < 10; seed++) runWorld(seed, { steps: 150, burst: 2, isReal: true });
});
