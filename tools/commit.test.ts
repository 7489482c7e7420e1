import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT } from "../test/lib/binaries.ts";
import { freshDir } from "../test/lib/processes.ts";

// In a source archive, git has already replaced the placeholder that these tests need.
const skip = !existsSync(join(ROOT, ".git")) && "needs a clone";

function git(cwd: string, ...args: string[]): string {
  const user = ["-c", "user.name=test", "-c", "user.email=", "-c", "commit.gpgsign=false"];
  return execFileSync("git", [...user, ...args], { cwd, encoding: "utf8", stdio: "pipe" });
}

/** Makes a repository whose one commit has the files that find the commit. */
function repository(): { readonly dir: string; readonly commit: string } {
  const dir = freshDir();
  cpSync(join(ROOT, ".gitattributes"), join(dir, ".gitattributes"));
  cpSync(join(ROOT, "tools/commit.ts"), join(dir, "tools/commit.ts"));
  git(dir, "init");
  git(dir, "add", ".");
  git(dir, "commit", "--message=first");
  return { dir, commit: git(dir, "rev-parse", "HEAD").slice(0, 12) };
}

/** Calls the copy of `commitOf` that is in `dir`. */
async function commitIn(dir: string, root: string = dir): Promise<string> {
  const { commitOf } = await import(join(dir, "tools/commit.ts"));
  return commitOf(root);
}

test("a checkout names its commit, and says when a tracked file has changed", {
  skip,
}, async () => {
  const { dir, commit } = repository();
  writeFileSync(join(dir, "untracked"), "");
  assert.equal(await commitIn(dir), commit);
  writeFileSync(join(dir, ".gitattributes"), "");
  assert.equal(await commitIn(dir), `${commit}-dirty`);
});

test("a source archive names the same commit as its checkout", { skip }, async () => {
  const { dir, commit } = repository();
  const unpacked = freshDir();
  git(dir, "archive", "--output=source.tar", "HEAD");
  execFileSync("tar", ["-xf", join(dir, "source.tar")], { cwd: unpacked });
  assert.equal(await commitIn(unpacked), commit);
});

test("the commit is unknown inside another project, and where git fails", { skip }, async () => {
  const { dir } = repository();
  const inner = join(dir, "vendor");
  mkdirSync(inner);
  assert.equal(await commitIn(dir, inner), "unknown");
  writeFileSync(join(inner, ".git"), "damaged");
  assert.equal(await commitIn(dir, inner), "unknown");
});
