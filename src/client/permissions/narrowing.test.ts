import assert from "node:assert/strict";
import { test } from "node:test";
import { textToBytes } from "../../common/base/index.ts";
import { api } from "../../wire/proto/index.ts";
import { allowsMore } from "./narrowing.ts";

function permission(words: string): api.Permission {
  const [type, key, end = ""] = words.split(" ") as ["READ", string, string?];
  return { permType: api.PERMISSION_TYPE[type], key: textToBytes(key), rangeEnd: textToBytes(end) };
}

test("an older permission counts if the new one narrows it, and not if it adds to it", () => {
  for (const [older, granted, expected] of [
    ["READWRITE a b", "READ a b", true],
    ["WRITE a b", "READ a b", true],
    ["READWRITE a b", "WRITE a", true],
    ["READWRITE a", "READ a b", true],
    ["READ a c", "READ a b", true],
    ["READ a \0", "READ a z", true],
    ["READ a b", "READ a", true],
    ["READ a b", "READ a b", false],
    ["READ a b", "READ a \0", false],
    ["READ a", "READ a b", false],
    ["READ a b", "READWRITE a b", false],
    ["READ a", "WRITE a b", false],
    ["READWRITE a z", "READ b c", false],
  ] as const) {
    const found = allowsMore(permission(older), permission(granted));
    assert.equal(found, expected, `${older}, then ${granted}`);
  }
});
