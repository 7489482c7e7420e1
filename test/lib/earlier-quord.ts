/** An earlier version of quord, built from the history of this checkout. */
import { execFileSync } from "node:child_process";
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { EXIT_SKIPPED, ROOT } from "./binaries.ts";
import { freshDir } from "./processes.ts";

const built = new Map<string, string>();

/**
 * The folder with the three programs of a commit, which is removed when this process ends. In a
 * checkout without that commit, the command prints "skipped" and ends.
 */
export function earlierQuord(commit: string): string {
  if (!built.has(commit)) built.set(commit, build(commit));
  return built.get(commit)!;
}

function build(commit: string): string {
  const folder = freshDir();
  const run = (cwd: string, program: string, ...words: string[]) =>
    execFileSync(program, words, { cwd, stdio: "pipe", timeout: 600_000 });
  try {
    run(ROOT, "git", "archive", `--output=${folder}/sources.tar`, commit);
  } catch {
    console.log(`skipped: this checkout does not have the commit ${commit}`);
    process.exit(EXIT_SKIPPED);
  }
  run(folder, "tar", "-xf", "sources.tar");
  symlinkSync(join(ROOT, "node_modules"), join(folder, "node_modules"));
  run(folder, process.execPath, "tools/build.ts");
  return join(folder, "bin");
}
