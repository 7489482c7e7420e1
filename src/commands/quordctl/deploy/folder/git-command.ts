/** Asks the program `git` about a working tree. */
import { spawnSync } from "node:child_process";
import { dirname, join } from "node:path";
import { kindOfMode } from "./git-index.ts";
import type { GitFacts, IndexEntry, Location } from "./repository.ts";

/** Enough for two million paths. With more, or after the time, Git counts as not answering. */
const OUTPUT_BYTES_MAX = 256 * 2 ** 20;
const WAIT_MS_MAX = 60_000;
/** Git sets these for a hook, and they may be about another repository than the deployed one. */
const OF_ONE_REPOSITORY =
  /^GIT_(?:DIR|WORK_TREE|COMMON_DIR|INDEX_FILE|OBJECT_DIRECTORY|PREFIX|[A-Z]+_PATHSPECS)$/;
/** Git only warns about a folder that it cannot read, and lists no file of that folder. */
const INCOMPLETE = "could not open directory";

/** Returns the output, or undefined for a failure. The status 1 is Git's "no", and gives "". */
type Git = (...args: string[]) => string | undefined;

/**
 * `folder` is a path in the working tree, or "" for all of it. Returns undefined if Git gives no
 * whole answer: it may be missing, or refuse the checkout of another user.
 */
export function askGit(
  location: Location,
  folder: string,
  env: NodeJS.ProcessEnv,
): GitFacts | undefined {
  const git = gitIn(location, env);
  const staged = git("ls-files", "-z", "--stage", "-t");
  if (staged === undefined) return undefined;
  const others = git("ls-files", "-z", "--others", "--exclude-standard", `:(literal)./${folder}`);
  const config = git("config", "--bool", "--get-regexp", "^core\\.(filemode|symlinks|ignorecase)$");
  const rule = folder === "" ? "" : git("check-ignore", "--no-index", `./${folder}`);
  if (others === undefined || config === undefined || rule === undefined) return undefined;

  // The last line of a name counts.
  const settings = new Map(config.split("\n").map((line) => line.split(" ") as [string, string]));
  const index = new Map(linesOf(staged).map(entryOf));
  // macOS and Windows may spell a name in another way than Git does.
  const isCaseBlind = settings.get("core.ignorecase") === "true";
  const spell = (path: string): string => (isCaseBlind ? path.toLowerCase() : path).normalize();
  const belonging = new Set<string>();
  for (const path of [...index.keys(), ...linesOf(others)].map(spell)) {
    for (let end = path.length; end > 0; end = path.lastIndexOf("/", end - 1))
      belonging.add(path.slice(0, end));
  }
  return {
    index,
    hasModes: settings.get("core.filemode") !== "false",
    hasLinks: settings.get("core.symlinks") !== "false",
    ignores: (path) => !belonging.has(spell(path)),
    ignoresFolder: rule !== "",
  };
}

/** The paths in `folder` that any known commit has deleted. None if Git gives no answer. */
export function askDeleted(location: Location, folder: string, env: NodeJS.ProcessEnv): string[] {
  const git = gitIn(location, { ...env, GIT_NO_LAZY_FETCH: "1" });
  const names = ["-z", "--format=", "--name-only", "--no-show-signature"];
  const deletes = ["--diff-filter=D", "--no-renames", "--no-follow"];
  return linesOf(git("log", ...names, ...deletes, "--", `:(literal)./${folder}`) ?? "");
}

function gitIn({ top, gitPath }: Location, env: NodeJS.ProcessEnv): Git {
  const kept = Object.entries(env).filter(([name]) => !OF_ONE_REPOSITORY.test(name));
  // Git checks the owner only of a repository that it finds by itself.
  const isNamed = gitPath !== join(top, ".git");
  const where = isNamed
    ? { GIT_DIR: gitPath, GIT_WORK_TREE: top }
    : { GIT_CEILING_DIRECTORIES: dirname(top) };
  const options = {
    env: { ...Object.fromEntries(kept), ...where, LC_ALL: "C" },
    encoding: "utf8",
    maxBuffer: OUTPUT_BYTES_MAX,
    timeout: WAIT_MS_MAX,
  } as const;
  return (...args) => {
    const { error, status, stdout, stderr } = spawnSync("git", ["-C", top, ...args], options);
    if (error !== undefined || stderr.includes(INCOMPLETE)) return undefined;
    return status === 0 || (status === 1 && stderr === "") ? stdout : undefined;
  };
}

const linesOf = (output: string): string[] => output.split("\0").slice(0, -1);

/** A line is `TAG MODE HASH STAGE`, a tab, and the path. */
function entryOf(line: string): [string, IndexEntry] {
  const kind = kindOfMode(Number.parseInt(line.slice(2, 8), 8));
  return [line.slice(line.indexOf("\t") + 1), { kind, isSparse: line.startsWith("S") }];
}
