import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { batchesOf, batchProblem } from "./batches.ts";

const machines = (count: number): string[] => Array.from({ length: count }, (_, i) => `m${i}`);

test("a share is rounded down, but a batch has at least one machine", () => {
  const sizes = (total: number, size: string): number[] =>
    batchesOf(machines(total), size, { total, beginsWithOne: true }).map(({ length }) => length);
  assert.deepEqual(sizes(8, "25%"), [1, 2, 2, 2, 1]);
  assert.deepEqual(sizes(3, "25%"), [1, 1, 1]);
  assert.deepEqual(sizes(7, "50%"), [1, 3, 3]);
  assert.deepEqual(sizes(5, "100%"), [1, 4]);
  assert.deepEqual(sizes(5, "3"), [1, 3, 1]);
  assert.deepEqual(sizes(0, "3"), []);
});

test("the batches have each machine once, in order, and none is too large", () => {
  const size = fc.integer({ min: 1, max: 100 });
  const claim = fc.property(fc.nat(200), size, fc.boolean(), (total, most, beginsWithOne) => {
    const batches = batchesOf(machines(total), `${most}`, { total, beginsWithOne });
    assert.deepEqual(batches.flat(), machines(total));
    assert.ok(batches.every(({ length }) => length >= 1 && length <= most));
  });
  fc.assert(claim);
});

test("a size is a positive number, or a share of up to 100%", () => {
  for (const size of ["1", "250", "1%", "100%"]) assert.equal(batchProblem(size), undefined);
  for (const size of ["", "0", "0%", "101%", "-1", "1.5", "2 ", "%", "1e3", "1\n"])
    assert.match(batchProblem(size)!, /^expected a number/, size);
});
