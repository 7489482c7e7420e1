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
  writeFileSync(join(root, "tsconfig.json"), '{ "files": ["src/a.ts"] }');
  const page = join(root, "src/apps/console-ui");
  mkdirSync(page, { recursive: true });
  writeFileSync(join(page, "b.tsx"), `<b>{${SLOW[0]}}</b>`);
  writeFileSync(join(page, "tsconfig.json"), '{ "compilerOptions": { "jsx": "preserve" } }');
  const places = (await slowRegExps(root)).map((line) => line.split(": ")[0]);
  const expected = [...SLOW.map((_, i) => `src/a.ts:${i + 1}`), "src/apps/console-ui/b.tsx:1"];
  assert.deepEqual(new Set(places), new Set(expected));
});
