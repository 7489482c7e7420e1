import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { anyTextToBytes, bytesToAnyText } from "./any-text.ts";

test("UTF-8 is read as usual, and any bytes are written as they were read", () => {
  const text = fc.oneof(fc.string({ unit: "binary" }), fc.constantFrom("\ufffd", "\ufeff", "𐂀"));
  fc.assert(
    fc.property(text, fc.uint8Array(), text, (before, stray, after) => {
      assert.equal(bytesToAnyText(Buffer.from(before)), before);
      const bytes = Buffer.concat([Buffer.from(before), stray, Buffer.from(after)]);
      assert.deepEqual([...anyTextToBytes(bytesToAnyText(bytes))], [...bytes]);
    }),
  );
});
