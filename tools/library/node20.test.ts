import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { parseWithSources } from "./node20.ts";

const reviver = (_key: string, value: unknown, context?: { readonly source?: string }): unknown =>
  typeof value === "number" ? [value, context?.source] : value;

test("a reviver gets the same numbers and source texts as from the engine's JSON.parse", () => {
  const examples: [string][] = [
    ['{"b":12345678901234567890,"1":-0,"b":1E+999,"0":[1.50,true,false]}'],
    [String.raw`["1\"2","\\",3,"\u00314",-5e-400]`],
  ];
  const agrees = fc.property(fc.json(), (text) => {
    assert.deepEqual(parseWithSources(text, reviver), JSON.parse(text, reviver));
  });
  fc.assert(agrees, { examples, seed: 1, numRuns: 500 });
});

test("a malformed number is refused", () => {
  for (const text of ["01", "1-2", "[1.]"]) {
    assert.throws(() => parseWithSources(text, reviver), SyntaxError);
  }
});
