import assert from "node:assert/strict";
import { test } from "node:test";
import { copy, intern, numberOf } from "./values.ts";

test("objects are equal only if all their fields are, at any depth", () => {
  const values = () => [1, 1n, "1", [1], [[1]], { a: 1 }, { b: 1 }, new Map([[1, { a: 1 }]])];
  const numbers = () => values().map((value) => numberOf({ value }));
  assert.deepEqual(numbers(), numbers());
  assert.equal(new Set(numbers()).size, values().length);
});

test("an object with a closure cannot be compared", () => {
  assert.throws(() => intern({ inner: { next: () => 1 } }), /a function may hide state/);
});

test("a copy changes without its original, and keeps two references to one object", () => {
  const inner = { list: [1] };
  const made = copy(intern({ inner, byId: new Map([[1, inner]]) }), new Set());
  made.inner.list.push(2);
  assert.deepEqual([inner.list, made.byId.get(1)!.list], [[1], [1, 2]]);
});
