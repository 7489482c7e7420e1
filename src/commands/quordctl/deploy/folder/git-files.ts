/**
 * Reads a repository's own files where Git gives no answer. A pipeline's container often has no
 * `git`, or runs as another user than the checkout's owner. Nothing of the repository is run.
 */
import { existsSync, readFileSync, statSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import ignore, { type Ignore } from "ignore";
import type { SystemError } from "../../../../common/base/index.ts";
import { decodeIndex } from "./git-index.ts";
import type { GitFacts, Location } from "./repository.ts";

const SHA1_BYTES = 20;
const SHA256_BYTES = 32;
const OF_MISSING_FILE = new Set(["EACCES", "ENOENT", "ENOTDIR", "EISDIR", "ENAMETOOLONG", "ELOOP"]);
/** A value of Git's settings may have quotes, and a comment after it. */
const EXCLUDES_FILE =
  /^[ \t]*(?:\[core\][ \t]*)?excludesfile[ \t]*=[ \t]*(?:"(.*?)"|([^#;\r\n]*))/gim;

/** `folder` is a path in the working tree. Throws the system's error if a file is unreadable. */
export function readGitFiles(location: Location, folder: string, env: NodeJS.ProcessEnv): GitFacts {
  const config = textOf(join(sharedDirOf(location), "config"));
  const hashBytes = /^[ \t]*objectformat *= *sha256/im.test(config) ? SHA256_BYTES : SHA1_BYTES;
  const ignores = readIgnoreRules(location, env);
  return {
    index: indexOf(gitDirOf(location), hashBytes),
    hasModes: !/^[ \t]*filemode *= *false/im.test(config),
    hasLinks: !/^[ \t]*symlinks *= *false/im.test(config),
    ignores,
    ignoresFolder: folder !== "" && ignores(folder, "folder"),
  };
}

/** The rules also judge a path that has no file. They throw as `readGitFiles` does. */
export function readIgnoreRules(location: Location, env: NodeJS.ProcessEnv): GitFacts["ignores"] {
  const shared = sharedDirOf(location);
  const config = textOf(join(shared, "config"));
  const general = [...excludesFileOf(location.top, config, env), join(shared, "info/exclude")];
  const isCaseBlind = /^[ \t]*ignorecase *= *true/im.test(config);
  return ignoreRules(location.top, general, { isCaseBlind });
}

/** Whether this user may not look into a folder, as with the `/etc/.git` of etckeeper. */
export function isClosed(folder: string): boolean {
  try {
    statSync(`${folder}/.`, { throwIfNoEntry: false });
    return false;
  } catch (error) {
    return (error as SystemError).code === "EACCES";
  }
}

/** `core.excludesFile` or its default, if there is one. `config` has the repository's settings. */
function excludesFileOf(top: string, config: string, env: NodeJS.ProcessEnv): string[] {
  const { HOME: home = env["USERPROFILE"], GIT_CONFIG_GLOBAL: global } = env;
  const xdg = env["XDG_CONFIG_HOME"] || (home && join(home, ".config"));
  const paths = [
    !env["GIT_CONFIG_NOSYSTEM"] && (env["GIT_CONFIG_SYSTEM"] ?? "/etc/gitconfig"),
    ...(global ? [global] : [xdg && join(xdg, "git/config"), home && join(home, ".gitconfig")]),
  ];
  const texts = [...paths.map((path) => (path ? textOf(path) : "")), config];
  const last = [...texts.join("\n").matchAll(EXCLUDES_FILE)].at(-1);
  if (last === undefined) return xdg ? [join(xdg, "git/ignore")] : [];
  const path = last[1] ?? last[2]!.trim();
  return [home && path.startsWith("~/") ? join(home, path.slice(1)) : resolve(top, path)];
}

/** A worktree has its own index, and shares the rest. */
function sharedDirOf(location: Location): string {
  const gitDir = gitDirOf(location);
  return resolve(gitDir, textOf(join(gitDir, "commondir")).trim());
}

function gitDirOf({ top, gitPath }: Location): string {
  if (!statSync(gitPath).isFile()) return gitPath;
  return resolve(top, textOf(gitPath).replace("gitdir:", "").trim());
}

function indexOf(gitDir: string, hashBytes: number): GitFacts["index"] {
  const path = join(gitDir, "index");
  if (isClosed(gitDir)) return undefined;
  if (existsSync(path)) return decodeIndex(readFileSync(path), hashBytes);
  // A new repository has no index. A container may have a worktree, but not its repository.
  return existsSync(join(gitDir, "HEAD")) ? new Map() : undefined;
}

/** The `.gitignore` nearest to a path decides. The files of `general` rank below all of those. */
function ignoreRules(
  top: string,
  general: readonly string[],
  { isCaseBlind }: { isCaseBlind: boolean },
): GitFacts["ignores"] {
  const texts = new Map<string, string>();
  const textIn = (folder: string): string =>
    texts.getOrInsertComputed(folder, () => {
      const own = join(top, folder, ".gitignore");
      return (folder === "." ? [...general, own] : [own]).map(textOf).join("\n");
    });
  const rulesByFolders = new Map<string, Ignore>();
  // The library also judges the folders above a path. A nearer `.gitignore` may have overruled
  // that, so the last patterns take those folders back.
  const rulesFor = (folder: string, parent: string): Ignore =>
    rulesByFolders.getOrInsertComputed(`${folder}\0${parent}`, () => {
      const above = parent.split("/").map((_, depth) => `!${"/*".repeat(depth + 1)}/`);
      const rules = ignore({ ignorecase: isCaseBlind, allowRelativePaths: true });
      return rules.add(textIn(folder)).add(parent === "." ? [] : above);
    });
  const ignores: GitFacts["ignores"] = (path, kind) => {
    if (dirname(path) !== "." && ignoresFolder(dirname(path))) return true;
    for (let folder = dirname(path); ; folder = dirname(folder)) {
      const inner = folder === "." ? path : path.slice(folder.length + 1);
      if (textIn(folder) !== "") {
        const rules = rulesFor(folder, dirname(inner));
        const { ignored, unignored } = rules.test(kind === "folder" ? `${inner}/` : inner);
        if (ignored || unignored) return ignored;
      }
      if (folder === ".") return false;
    }
  };
  const verdicts = new Map<string, boolean>();
  const ignoresFolder = (path: string): boolean =>
    verdicts.getOrInsertComputed(path, () => ignores(path, "folder"));
  return ignores;
}

/** As for Git, a file is empty if it is missing or closed to this user. */
function textOf(path: string): string {
  try {
    return new TextDecoder().decode(readFileSync(path));
  } catch (error) {
    if (OF_MISSING_FILE.has((error as SystemError).code ?? "")) return "";
    throw error;
  }
}
