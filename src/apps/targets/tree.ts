/** What a target should have. A name is a path within the target, such as `tls/key.pem`. */
import { equalBytes } from "../../common/base/index.ts";
import { system } from "../../common/system/index.ts";

/** The name of the target folder itself, or of the folder that has a single file. */
export const ROOT = "";
/** Linux has the longest paths. */
const PATH_MAX = 4096;

export interface TreeFile {
  readonly bytes: Uint8Array;
  readonly isExecutable: boolean;
}

/** No name has a `fileNameProblem`, and no file stands where another name needs a folder. */
export interface Tree {
  /** A target that is a single file has one file here, under the last part of its path. */
  readonly files: ReadonlyMap<string, TreeFile>;
  /** Folders that must exist even without a file in them. */
  readonly folders: readonly string[];
}

/** Why a name cannot be a path within a folder; undefined if it can. */
export function fileNameProblem(name: string): string | undefined {
  if (name.length > PATH_MAX) return "it is too long";
  if (/(?:^|\/)\.{0,2}(?:\/|$)/.test(name)) return 'a part is empty, "." or ".."';
  if (!name.isWellFormed() || name.includes("\0")) return "it has NUL, or is not UTF-8";
  // Windows takes a backslash for a slash, and drops the dots and spaces at the end of a part.
  if (!system.hasFileModes && /[\\:\p{Cc}]|[. ](?:\/|$)/u.test(name))
    return "Windows has no such name";
  return name.split("/").some(isAgentsName) ? "the agent uses such names itself" : undefined;
}

/** Such as those of the temporary files of `patch.ts`, and of the files in `migration.ts`. */
function isAgentsName(part: string): boolean {
  return part.startsWith(".") && /\.quord-/i.test(part);
}

/** `a/b/c` gives `a/b`, and `a` gives `ROOT`. */
export function parentOf(name: string): string {
  return name.slice(0, Math.max(name.lastIndexOf("/"), 0));
}

/** The name of a file that only one of the trees has, or that differs; undefined if there is none. */
export function firstDifference(a: Tree, b: Tree): string | undefined {
  if (a === b) return undefined;
  for (const [name, file] of a.files) {
    const other = b.files.get(name);
    if (other?.isExecutable !== file.isExecutable || !isSameBytes(file, other)) return name;
  }
  return a.files.size === b.files.size ? undefined : b.files.keys().find((it) => !a.files.has(it));
}

/** Unchanged files usually share their array, which spares the comparison. */
export function isSameBytes(a: Pick<TreeFile, "bytes">, b: Pick<TreeFile, "bytes">): boolean {
  return a.bytes === b.bytes || equalBytes(a.bytes, b.bytes);
}
