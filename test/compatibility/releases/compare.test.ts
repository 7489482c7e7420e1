import assert from "node:assert/strict";
import { test } from "node:test";
import { type Difference, differencesOf, unaccepted, unusedRows } from "./compare.ts";
import type { Accepted } from "./part.ts";

test("a changed or lost result is a difference, and a new one is not", () => {
  const before = new Map(Object.entries({ same: "1", changed: "2", lost: "" }));
  const after = new Map(Object.entries({ same: "1", changed: "3", added: "4" }));
  assert.deepEqual(differencesOf("349ef9c", { before, after }), [
    { release: "349ef9c", name: "changed", before: "2", after: "3" },
    { release: "349ef9c", name: "lost", before: "", after: "(missing)" },
  ]);
});

test("a row accepts only what all its fields match, and is unused otherwise", () => {
  const rows: Accepted[] = [{ until: "349ef9c", name: /get/, before: /1/, after: /2/, reason: "" }];
  const base: Difference = { release: "349ef9c", name: "get", before: "1", after: "2" };
  const table: readonly [change: Partial<Difference>, isAccepted: boolean][] = [
    [{}, true],
    [{ release: "a6b5825" }, true],
    [{ release: "41e0e260" }, false],
    [{ name: "put" }, false],
    [{ before: "3" }, false],
    [{ after: "3" }, false],
  ];
  for (const [change, isAccepted] of table) {
    const differences = [{ ...base, ...change }];
    assert.deepEqual(unaccepted(differences, rows), isAccepted ? [] : differences);
    assert.deepEqual(unusedRows(differences, rows), isAccepted ? [] : rows);
  }
});
