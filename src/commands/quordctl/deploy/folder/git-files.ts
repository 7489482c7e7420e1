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

/** `folder` is a path in the working tree. Throws the system's error if a file is unreadable. */
export function readGitFiles(location: Location, folder: string, env: NodeJS.ProcessEnv): GitFacts {
  const gitDir = gitDirOf(location);
  // A worktree has its own index, and shares the rest.
  const shared = resolve(gitDir, textOf(join(gitDir, "commondir")).trim());
  const config = textOf(join(shared, "config"));
  const hashBytes = /^[ \t]*objectformat *= *sha256/im.test(config) ? SHA256_BYTES : SHA1_BYTES;
  const home = env["XDG_CONFIG_HOME"] || (env["HOME"] && join(env["HOME"], ".config"));
  const general = [...(home ? [join(home, "git/ignore")] : []), join(shared, "info/exclude")];
  const isCaseBlind = /^[ \t]*ignorecase *= *true/im.test(config);
  const ignores = ignoreRules(location.top, general, { isCaseBlind });
  return {
    index: indexOf(gitDir, hashBytes),
    hasModes: !/^[ \t]*filemode *= *false/im.test(config),
    hasLinks: !/^[ \t]*symlinks *= *false/im.test(config),
    ignores,
    ignoresFolder: folder !== "" && ignores(folder, "folder"),
  };
}

function gitDirOf({ top, gitPath }: Location): string {
  if (!statSync(gitPath).isFile()) return gitPath;
  return resolve(top, textOf(gitPath).replace("gitdir:", "").trim());
}

function indexOf(gitDir: string, hashBytes: number): GitFacts["index"] {
  const path = join(gitDir, "index");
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

/** A missing file is empty. */
function textOf(path: string): string {
  try {
    return new TextDecoder().decode(readFileSync(path));
  } catch (error) {
    if (["ENOENT", "ENOTDIR", "EISDIR"].includes((error as SystemError).code ?? "")) return "";
    throw error;
  }
}
