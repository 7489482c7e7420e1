import assert from "node:assert/strict";
import { test } from "node:test";
import { readEntryList } from "./entry-list.ts";

const entry = (name: string, value: string): Buffer =>
  Buffer.from([name.length, 0, 0, 0, value.length, 0, 0, 0, ...Buffer.from(name + value)]);

test("a list of entries must be whole, and in the order of its names", () => {
  const list = Buffer.concat([entry("", "1"), entry("a", "")]);
  const texts = readEntryList(list).map(({ name, value }) => `${name}=${value}`);
  assert.deepEqual(texts, ["=1", "a="]);
  for (const length of [1, 8, 10, 17])
    assert.throws(() => readEntryList(list.subarray(0, length)), /ends within an entry/);
  assert.throws(() => readEntryList(Buffer.concat([list, entry("a", "2")])), /must ascend/);
});
