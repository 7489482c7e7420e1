import assert from "node:assert/strict";
import { test } from "node:test";
import { Cursor } from "./cursor.ts";

test("a rule that knows no token is asked once, since it may have read the whole text", () => {
  let calls = 0;
  const cursor = new Cursor("ab'cdef", (_, at) => (calls++, at < 2 ? at + 1 : undefined));
  for (const at of [4, 5, 6]) Array.from(cursor.reach(at));
  assert.deepEqual([calls, cursor.start, cursor.end], [3, 2, 2]);
});
