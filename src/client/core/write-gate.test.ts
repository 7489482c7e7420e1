import assert from "node:assert/strict";
import { test } from "node:test";
import { promiseHooks } from "node:v8";
import { late } from "./context.ts";
import { WriteGate } from "./write-gate.ts";

test("a write costs as many promises behind 100 new watches as behind one", () => {
  const [few, many] = [1, 100].map((watches) => {
    const gate = new WriteGate();
    for (let i = 0; i < watches; i++) gate.holdFor(Promise.resolve());
    let promises = 0;
    const stop = promiseHooks.onInit(() => promises++);
    void gate.pass({}, late);
    stop();
    return promises;
  });
  assert.equal(many, few);
});
