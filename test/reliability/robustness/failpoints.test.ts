import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT } from "../../lib/binaries.ts";
import { applyEdits } from "../../lib/editing/edits.ts";
import { EDITS } from "./failpoints.ts";
import { ROBUSTNESS_PLANTS } from "./plants.ts";

test("each failpoint and planted bug has one place in the sources, as these are today", () => {
  const all = [...EDITS, ...ROBUSTNESS_PLANTS.flatMap(({ edits }) => edits)];
  for (const [file, edits] of Map.groupBy(all, (edit) => edit.file)) {
    const source = readFileSync(join(ROOT, "src", file), "utf8");
    assert.notEqual(applyEdits(source, edits), source);
  }
});

test("an edit with no place or with two is refused", () => {
  const edits = [{ file: "a.ts", find: "save();", replace: "" }];
  for (const source of ["load();", "save(); save();"])
    assert.throws(() => applyEdits(source, edits), /a\.ts has no single place/);
});

test("nothing that a release is made of has a failpoint", () => {
  const parts = ["dist/**/*.{cjs,mjs}", "bin/*", "tools/release/*.{ts,c}"];
  const files = globSync(parts, { cwd: ROOT });
  assert.ok(files.includes("dist/quord.main.cjs"));
  for (const file of files)
    assert.ok(!/gofail|failpoint/i.test(readFileSync(join(ROOT, file), "latin1")), file);
});
