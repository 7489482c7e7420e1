/** Folders and repositories for tests. */
import { execFileSync } from "node:child_process";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { freshDir } from "../../../../../test/lib/processes.ts";

/** Keeps the settings of the machine's own Git away. */
export const GIT_ENV: NodeJS.ProcessEnv = { PATH: process.env["PATH"], GIT_CONFIG_NOSYSTEM: "1" };

/** The text of each path. `-> TARGET` makes a link, `#!` a script, and `dir/` an empty folder. */
export type Tree = Readonly<Record<string, string>>;

export function writeTree(dir: string, tree: Tree): string {
  for (const [name, text] of Object.entries(tree)) {
    const path = join(dir, name);
    mkdirSync(name.endsWith("/") ? path : dirname(path), { recursive: true });
    if (text.startsWith("-> ")) symlinkSync(text.slice("-> ".length), path);
    else if (!name.endsWith("/"))
      writeFileSync(path, text, { mode: text.startsWith("#!") ? 0o755 : 0o644 });
  }
  return dir;
}

export function git(dir: string, ...args: string[]): string {
  const settings = ["user.name=test", "user.email=test@example.com", "protocol.file.allow=always"];
  const words = [...settings.flatMap((setting) => ["-c", setting]), ...args];
  return execFileSync("git", words, { cwd: dir, env: GIT_ENV, encoding: "utf8", stdio: "pipe" });
}

/** Commits all of `tracked`, whatever its ignore rules say, and then writes `others`. */
export function repositoryOf(tracked: Tree, others: Tree = {}, dir = freshDir()): string {
  writeTree(dir, tracked);
  git(dir, "init");
  git(dir, "add", "--force", ".");
  git(dir, "commit", "-m", "Settings");
  return writeTree(dir, others);
}
