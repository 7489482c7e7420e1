import assert from "node:assert/strict";
import { test } from "node:test";
import { shortened } from "./trim.ts";

test("only a text above the limit is shortened, and never to half a character", () => {
  assert.equal(shortened("abc", 3), "abc");
  assert.equal(shortened("abcd", 3), "abc…");
  assert.equal(shortened("ab😀", 3), "ab\ufffd…");
});
