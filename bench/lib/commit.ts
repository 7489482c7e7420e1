import { spawnSync } from "node:child_process";
import { ROOT } from "../../test/lib/binaries.ts";
import { earlierQuord } from "../../test/lib/earlier-quord.ts";

/**
 * The program of the commit that `--against` names, or undefined if there is no such commit. It is
 * built now, because a build blocks this process, which uses up the deadlines of a start.
 */
export function builtCommit(revision: string): `quord-${string}` | undefined {
  const args = ["-C", ROOT, "rev-parse", "--short", `${revision}^{commit}`];
  const { status, stdout } = spawnSync("git", args, { encoding: "utf8" });
  if (status !== 0) return undefined;
  earlierQuord(stdout.trim());
  return `quord-${stdout.trim()}`;
}
