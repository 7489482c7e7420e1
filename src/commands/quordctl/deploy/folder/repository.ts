/** What Git knows about the files on the disk. */
import { existsSync, realpathSync, statSync } from "node:fs";
import { dirname, isAbsolute, join, relative, resolve, sep } from "node:path";
import { askDeleted, askGit } from "./git-command.ts";
import { isClosed, readGitFiles, readIgnoreRules } from "./git-files.ts";

/** Where a working tree is. Both paths are absolute. */
export interface Location {
  readonly top: string;
  /** Git's own folder, or a file that names it, as a worktree and a submodule have. */
  readonly gitPath: string;
}

export interface IndexEntry {
  readonly kind: "file" | "executable" | "link" | "submodule";
  /** A sparse checkout need not have this entry on the disk. */
  readonly isSparse: boolean;
}

/** All paths begin at the top of the working tree, and have slashes between their parts. */
export interface GitFacts {
  /** The tracked paths. Undefined if neither Git nor quord can read the index. */
  readonly index: ReadonlyMap<string, IndexEntry> | undefined;
  /** `core.fileMode`: whether the executable bits on the disk mean anything. */
  readonly hasModes: boolean;
  /** `core.symlinks`. Without links, Git checks a link out as a file that has the link's text. */
  readonly hasLinks: boolean;
  /** For a path within the deployed folder that is not tracked, and has no tracked file. */
  ignores(path: string, kind: "file" | "folder"): boolean;
  /** Whether a rule ignores the deployed folder itself. */
  readonly ignoresFolder: boolean;
}

/** `unsure`: an ignore rule matches the path, but the path may be tracked all the same. */
export type Standing = "tracked" | "untracked" | "ignored" | "unsure";

/** The methods take absolute paths without links. */
export class Repository {
  readonly top: string;
  readonly facts: GitFacts;
  /** The absolute paths of the tracked entries that a sparse checkout lacks. */
  readonly missing: string[] = [];
  readonly #trackedFolders = new Set<string>();
  readonly #location: Location;
  /** The path of the deployed folder in the working tree, or "" for all of the tree. */
  readonly #folder: string;
  readonly #env: NodeJS.ProcessEnv;
  /** Both are read when a key without a file first needs them. */
  #rules: GitFacts["ignores"] | undefined;
  #deleted: ReadonlySet<string> | undefined;

  /** `folder` is the part of the working tree of which the ignored files are needed. */
  constructor(location: Location, folder: string, env: NodeJS.ProcessEnv) {
    this.top = location.top;
    this.#location = location;
    this.#folder = pathWithin(location.top, folder) ?? "";
    this.#env = env;
    this.facts = askGit(location, this.#folder, env) ?? readGitFiles(location, this.#folder, env);
    for (const [path, { isSparse }] of this.facts.index ?? []) {
      if (isSparse && !existsSync(join(this.top, path))) this.missing.push(resolve(this.top, path));
      for (let end = path.indexOf("/"); end >= 0; end = path.indexOf("/", end + 1))
        this.#trackedFolders.add(path.slice(0, end));
    }
  }

  entryOf(real: string): IndexEntry | undefined {
    return this.facts.index?.get(this.#pathOf(real));
  }

  /** A folder is tracked if a file in it is. */
  tracks(real: string): boolean {
    const path = this.#pathOf(real);
    return this.facts.index?.has(path) === true || this.#trackedFolders.has(path);
  }

  standingOf(real: string, kind: "file" | "folder"): Standing {
    if (this.tracks(real)) return "tracked";
    if (!this.facts.ignores(this.#pathOf(real), kind)) return "untracked";
    return this.facts.index === undefined ? "unsure" : "ignored";
  }

  /**
   * For a file that this checkout may lack, such as the `.env` of another computer. A file that a
   * commit has deleted was tracked, whatever the rules say. A shallow clone may not know that.
   */
  wouldIgnore(real: string): boolean {
    const path = this.#pathOf(real);
    this.#rules ??= readIgnoreRules(this.#location, this.#env);
    if (this.tracks(real) || !this.#rules(path, "file")) return false;
    this.#deleted ??= new Set(askDeleted(this.#location, this.#folder, this.#env));
    // A folder above the file may have been a link or a submodule.
    for (let end = path.length; end > 0; end = path.lastIndexOf("/", end - 1))
      if (this.#deleted.has(path.slice(0, end))) return false;
    return true;
  }

  #pathOf(real: string): string {
    const start = this.top.endsWith(sep) ? this.top.length : this.top.length + 1;
    return real.slice(start).replaceAll(sep, "/");
  }
}

/** Finds repositories, and reads each one once. */
export class Repositories {
  readonly #folder: string;
  readonly #env: NodeJS.ProcessEnv;
  readonly #byTop = new Map<string, Repository>();
  /** A hook of a bare repository names its working tree by variables. That tree has no `.git`. */
  readonly #named: Location | undefined;

  /** `folder` is the absolute path of the deployed folder, without links. */
  constructor(folder: string, env: NodeJS.ProcessEnv) {
    this.#folder = folder;
    this.#env = env;
    const { GIT_DIR: gitPath, GIT_WORK_TREE: top } = env;
    if (gitPath && top && existsSync(top))
      this.#named = { top: realpathSync.native(top), gitPath: resolve(gitPath) };
  }

  /** The repository whose working tree begins at the folder `top`. */
  at(top: string): Repository | undefined {
    const location = this.#locationAt(top);
    if (location === undefined) return undefined;
    const read = (): Repository => new Repository(location, this.#folder, this.#env);
    return this.#byTop.getOrInsertComputed(top, read);
  }

  /** The nearest repository at or above a folder. */
  around(folder: string): Repository | undefined {
    const above = dirname(folder);
    return this.at(folder) ?? (above === folder ? undefined : this.around(above));
  }

  #locationAt(top: string): Location | undefined {
    const gitPath = join(top, ".git");
    const isNamingFile = existsSync(gitPath) && statSync(gitPath).isFile();
    if (isNamingFile || isClosed(gitPath) || existsSync(join(gitPath, "HEAD")))
      return { top, gitPath };
    return this.#named?.top === top ? this.#named : undefined;
  }
}

/** For example `b/c` for `/a` and `/a/b/c`. Undefined if `path` lies outside the folder. */
export function pathWithin(folder: string, path: string): string | undefined {
  const inner = relative(folder, path).replaceAll(sep, "/");
  return isAbsolute(inner) || /^\.\.(?:\/|$)/.test(inner) ? undefined : inner;
}
