import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesToText, textToBytes } from "../../../common/base/index.ts";
import { PrefixTable, prefixOf } from "./prefix-table.ts";

test("a prefix ends at a slash, and a key without one is its own prefix", () => {
  const keys = ["/a/b/c/d", "a/b/c", "/a/b", "/a/", "/a", "a", "x".repeat(500)];
  assert.deepEqual(
    keys.map((key) => bytesToText(prefixOf(textToBytes(key), 2))),
    ["/a/b/", "a/b/", "/a/", "/a/", "/a", "a", "x".repeat(128)],
  );
});

test("a prefix that gets busy among thousands of others is found, and no count is lost", () => {
  const table = new PrefixTable(1, { count: 0 }, (row) => row.count);
  for (let i = 0; i < 10_000; i++) {
    table.rowOf(textToBytes(i >= 5000 && i % 20 === 0 ? `busy/${i}` : `${i}/key`)).count++;
  }
  const rows = table.report().map(({ prefix, count }) => [bytesToText(prefix), count]);
  assert.equal(rows.length, 101);
  assert.deepEqual(
    [rows[0], rows[100]],
    [
      ["busy/", 250],
      ["", 10_000 - 250 - 99],
    ],
  );
});

test("the 513th prefix moves the lighter half of the rows to the rest", () => {
  const table = new PrefixTable(1, { count: 0 }, (row) => row.count);
  const row = (i: number) => table.rowOf(textToBytes(`${i}`));
  for (let i = 1; i <= 512; i++) row(i).count = i;
  assert.deepEqual(
    [1, 513, 256, 257].map((i) => row(i).count),
    [1, 0, 0, 257],
  );
});
