import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { slowRegExps } from "./regexps.ts";

const SLOW = ["/\\s+$/", "/^(a+)+$/", "/^a*b?a*$/", "/0+(?=x)/", 'new RegExp("a")', 'RegExp("a")'];
const LINEAR = ["/^\\s+/", "/a(?!b)/g", '"/0+$/"'];

test("expressions that backtrack, begin again or are made at run time are found", async (t) => {
  const root = mkdtempSync(join(tmpdir(), "regexps-"));
  t.after(() => rmSync(root, { recursive: true }));
  mkdirSync(join(root, "src"));
  writeFileSync(join(root, "src", "a.ts"), [...SLOW, ...LINEAR].join(";\n"));
  const config = join(root, "tsconfig.json");
  writeFileSync(config, '{ "compilerOptions": { "types": [] }, "include": ["src"] }');
  const places = (await slowRegExps(config)).map((line) => line.split(": ")[0]);
  assert.deepEqual(
    places,
    SLOW.map((_, i) => `src/a.ts:${i + 1}`),
  );
});
