import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { LongChecks } from "./long-checks.ts";

test("long checks run one at a time, and a full queue refuses until it has space", async () => {
  const checks = new LongChecks();
  const steps: string[] = [];
  const add = (name: string) =>
    checks.add(2 ** 26, async () => {
      steps.push(name);
      await setImmediate();
      steps.push(name);
    });
  const added = ["a", "b", "c"].map(add);
  assert.equal(added[2], undefined);
  await added[0];
  await add("d");
  assert.equal(steps.join(""), "aabbdd");
});

test("at most 1,000 checks wait, however small they are", async () => {
  const checks = new LongChecks();
  for (let round = 0; round < 2; round++) {
    const added = Array.from({ length: 1001 }, () => checks.add(1, async () => {}));
    assert.equal(added.indexOf(undefined), 1000);
    await added[999];
  }
});
