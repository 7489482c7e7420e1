/** A Git repository whose files are settings. */
import { globSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { run } from "../../../../tools/release/system.ts";
import { freshDir } from "../../../lib/processes.ts";

/** Texts by their relative paths. */
export type Files = Readonly<Record<string, string>>;
/** Undefined removes the file. */
export type Edits = Readonly<Record<string, string | undefined>>;

const AUTHOR = ["-c", "user.name=test", "-c", "user.email=test@example.com"];

/** The files in a folder and below it, without hidden ones. */
export function filesIn(folder: string): Files {
  const paths = globSync("**", { cwd: folder }).filter((it) => statSync(join(folder, it)).isFile());
  return Object.fromEntries(paths.map((path) => [path, readFileSync(join(folder, path), "utf8")]));
}

export class Repository {
  readonly folder: string = freshDir();

  constructor() {
    this.git("init");
  }

  /** The id of the last commit. */
  get head(): string {
    return this.commits()[0]!;
  }

  /** The ids of all commits. */
  commits(): string[] {
    return this.git("rev-list", "HEAD").trim().split("\n");
  }

  /** Commits the edits, and all other changes of the working tree. */
  commit(edits: Edits = {}): void {
    for (const [name, text] of Object.entries(edits)) {
      const path = join(this.folder, name);
      mkdirSync(dirname(path), { recursive: true });
      if (text === undefined) rmSync(path);
      else writeFileSync(path, text);
    }
    this.git("add", "--all");
    this.git("commit", "--no-gpg-sign", "--message", "Change the settings");
  }

  revert(): void {
    this.git("revert", "--no-gpg-sign", "--no-edit", "HEAD");
  }

  /** A new clone, as a pipeline's job gets it. */
  checkout(): string {
    const clone = freshDir();
    this.git("clone", ".", clone);
    return clone;
  }

  /** Runs Git in the working tree, and returns its output. */
  git(...args: readonly string[]): string {
    return run(["git", ...AUTHOR, ...args], { cwd: this.folder });
  }
}
