import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { sha1 } from "./sha1.ts";

test("it is the SHA-1 that everybody has, whatever the length", () => {
  for (let length = 0; length < 200; length++) {
    const bytes = Buffer.from(Array.from({ length }, (_, i) => (i * 89 + length) % 256));
    assert.deepEqual(sha1(bytes), createHash("sha1").update(bytes).digest());
  }
});
