/** Finds the commit that a build is made from. */
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";

/** `git archive` replaces this placeholder with the commit, because `.gitattributes` says so. */
const ARCHIVED = "$Format:%H$";

/** The length is fixed, because git's own abbreviation differs between clones of one commit. */
const DIGITS = 12;

/**
 * Returns the first digits of the commit in `root`, with `-dirty` after them if tracked files have
 * changed. Returns `unknown` if neither git nor a source archive names the commit.
 */
export function commitOf(root: string): string {
  if (!ARCHIVED.startsWith("$")) return ARCHIVED.slice(0, DIGITS);
  // Without this check, git would name the commit of another project that contains the sources.
  if (!existsSync(join(root, ".git"))) return "unknown";
  const head = git(root, ["rev-parse", "HEAD"]);
  if (head === undefined) return "unknown";
  const changes = git(root, ["--no-optional-locks", "status", "--porcelain", "-uno"]);
  return head.slice(0, DIGITS) + (changes === "" ? "" : "-dirty");
}

/** Returns the output of git, or undefined if git is missing or fails. */
function git(cwd: string, args: readonly string[]): string | undefined {
  const { status, stdout } = spawnSync("git", args, { cwd, encoding: "utf8" });
  return status === 0 ? stdout : undefined;
}
