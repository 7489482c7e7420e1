import assert from "node:assert/strict";
import { chownSync, mkdirSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { freshDir } from "../test/lib/processes.ts";
import { digestOfSources, giveBuildToOwner, isBuildStale, recordBuild } from "./last-build.ts";

function write(root: string, path: string, text: string): void {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  writeFileSync(join(root, path), text);
}

function isStaleAfter(change: (root: string) => void): boolean {
  const root = freshDir();
  for (const path of ["src/a/b.ts", "dist/quord.cjs"]) write(root, path, "1");
  recordBuild(root, digestOfSources(root));
  change(root);
  return isBuildStale(root);
}

test("a build is stale when one of its inputs is changed, added, renamed or removed", () => {
  const inputs = ["src/a/b.ts", "src/a/c.css", "tools/build.ts", "bin/quord", "package-lock.json"];
  for (const path of inputs)
    assert.ok(
      isStaleAfter((root) => write(root, path, "2")),
      path,
    );
  assert.ok(isStaleAfter((root) => renameSync(`${root}/src/a/b.ts`, `${root}/src/a/c.ts`)));
  assert.ok(isStaleAfter((root) => rmSync(`${root}/src/a/b.ts`)));
  assert.ok(isStaleAfter((root) => rmSync(`${root}/dist`, { recursive: true })));
});

test("a build stays valid when tests or docs change, or a source is saved unchanged", () => {
  for (const path of [
    "src/a/b.ts",
    "src/a/b.test.ts",
    "src/a/testkit.ts",
    "src/a/README.md",
    "README.md",
  ]) {
    assert.ok(!isStaleAfter((root) => write(root, path, "1")), path);
  }
});

test("a build belongs to the owner of the checkout, also if root has made it", () => {
  const root = freshDir();
  if (process.getuid!() === 0) chownSync(root, 1000, 1000);
  for (const path of ["dist/cache/code", "bin/quordctl"]) write(root, path, "1");
  giveBuildToOwner(root);
  for (const path of ["dist", "dist/cache", "dist/cache/code", "bin/quordctl"])
    assert.equal(statSync(join(root, path)).uid, statSync(root).uid, path);
});
