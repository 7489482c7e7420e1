import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

const ROOT = join(import.meta.dirname, "..");
const PAGE = "docs/reference/metrics.md";

const read = (path: string): string => readFileSync(join(ROOT, path), "utf8");

const namesIn = (text: string, pattern: RegExp): string[] =>
  [...new Set(Array.from(text.matchAll(pattern), ([, name]) => name!))].toSorted();

const source = globSync("src/**/*.ts", { cwd: ROOT, exclude: ["**/*.test.ts", "**/*testkit.ts"] })
  .map(read)
  .join("\n");

test("the page of metrics has a row for each quord_* metric, and for no other", () => {
  const defined = namesIn(source, /"(quord_\w+)"/g);
  assert.ok(defined.includes("quord_build_info"));
  assert.deepEqual(namesIn(read(PAGE), /^\| `(quord_\w+)` \|/gm), defined);
});

test("no name of a quord_* metric is put together at run time, where that test would miss it", () => {
  assert.deepEqual(namesIn(source, /`(quord_\w*)\$\{/g), []);
});
