/** Turns the files of a folder into keys. */
import { existsSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import {
  EMPTY_BYTES,
  executableRecordOf,
  formatBytes,
  quoteText,
} from "../../../../common/base/index.ts";
import { type Advice, EXIT } from "../../../../common/command-line/index.ts";
import { matcherOf, type PathMatcher } from "../../../../common/files/index.ts";
import type { Ctl } from "../../ctl.ts";
import { RAISE_LIMIT } from "../../input.ts";
import { placeholderOf } from "../file.ts";
import { fail } from "../messages.ts";
import { partsHint } from "../parts-hint.ts";
import { syntaxHint } from "../syntax.ts";
import type { Task } from "../task.ts";
import { type Credentials, credentialsOf, findCredentials } from "./credentials.ts";
import { isSystemError, unreadable } from "./entries.ts";
import {
  FolderError,
  type LeftOut,
  type ListedFile,
  type Listing,
  type Problem,
} from "./listing.ts";
import { emptinessAdvice, problemsAdvice } from "./refusals.ts";
import { listFolder } from "./walk.ts";

/** All files are held in memory. */
const FOLDER_BYTES_MAX = 256 * 2 ** 20;
const OWNER_EXECUTES = 0o100;

export interface Folder {
  /** The value of each key, with the file records and the markers of empty folders. */
  readonly files: ReadonlyMap<string, Uint8Array>;
  readonly leftOut: readonly LeftOut[];
  /** Whether a key has no file only because that file is left out, or would be. */
  readonly keeps: (key: string) => boolean;
}

/** `folder` is the task's path. Throws `Exit`. */
export async function readFolder(ctl: Ctl, task: Task, folder: string): Promise<Folder> {
  const refuse = (advice: Advice): never => fail(ctl, advice, EXIT.invalidInput);
  const { name: prefix, patterns } = task;
  const includes = patterns.include.length > 0 ? matcherOf(patterns.include) : undefined;
  const excludes = patterns.exclude.length > 0 ? matcherOf(patterns.exclude) : () => false;
  try {
    const listing = listFolder(folder, { includes, excludes }, ctl.env);
    const limits = { fileBytesMax: ctl.sendBytesMax, credentials: await credentialsOf(ctl) };
    const files = readListed(listing, { prefix, folder }, limits);
    if (listing.problems.length > 0)
      refuse([...problemsAdvice(folder, listing.problems), ...laterNeeds(task, folder, files)]);
    const emptiness = emptinessAdvice(folder, listing);
    if (emptiness !== undefined) refuse(emptiness);
    const keepsPath = keeperOf(folder, listing, excludes);
    const keeps = (key: string): boolean => !files.has(key) && keepsPath(key.slice(prefix.length));
    return { files, leftOut: listing.leftOut, keeps };
  } catch (error) {
    if (!(error instanceof FolderError)) throw error;
    return refuse([error.message, "Nothing was deployed."]);
  }
}

/** Names the flags that the next refusals would name. The keys are unknown, so all files count. */
function laterNeeds(task: Task, folder: string, files: Folder["files"]): string[] {
  const changes = Array.from(files, ([key, staged]) => ({ key, staged, present: undefined }));
  return [...syntaxHint(task, folder, changes), ...partsHint(task, changes)];
}

/** Adds what only the contents show to the listing. Throws `FolderError`. */
function readListed(
  { files, emptyFolders, leftOut, problems }: Listing,
  { prefix, folder }: { prefix: string; folder: string },
  { fileBytesMax, credentials }: { fileBytesMax: number; credentials: Credentials },
): Map<string, Uint8Array> {
  const values = new Map<string, Uint8Array>();
  let bytes = 0;
  const read = ({ path, real, isExecutable }: ListedFile): Omit<Problem, "path"> | undefined => {
    const { size, mode } = statSync(real);
    if (size > fileBytesMax)
      return { what: `is over the limit of ${formatBytes(fileBytesMax)}`, ways: [RAISE_LIMIT] };
    bytes += size;
    if (bytes > FOLDER_BYTES_MAX)
      throw new FolderError(`${quoteText(folder)} has more than ${formatBytes(FOLDER_BYTES_MAX)}`);
    const file = readFileSync(real);
    const finding = findCredentials(credentials, real, file);
    if (finding === "whole") return void leftOut.push({ path, reason: "credentials" });
    if (finding === "part") {
      const way = "If the machines need these credentials, deploy as another user.";
      return { what: "has the credentials of this command", ways: [way] };
    }
    const placeholder = placeholderOf(file);
    if (placeholder !== undefined) return placeholder;
    values.set(prefix + path, file);
    if (isExecutable ?? (mode & OWNER_EXECUTES) !== 0)
      values.set(executableRecordOf(prefix + path), EMPTY_BYTES);
    return undefined;
  };
  for (const file of files) {
    try {
      const problem = read(file);
      if (problem !== undefined) problems.push({ path: file.path, ...problem });
    } catch (error) {
      if (!isSystemError(error)) throw error;
      problems.push({ path: file.path, what: unreadable(file.path, error) });
    }
  }
  for (const path of emptyFolders) values.set(prefix + path, EMPTY_BYTES);
  return values;
}

function keeperOf(folder: string, listing: Listing, excludes: PathMatcher): PathMatcher {
  const { leftOut, wouldIgnore } = listing;
  const kept = new Set(leftOut.filter((it) => it.reason !== "clutter").map((it) => it.path));
  return (path) => {
    if (path === "") return false;
    if (kept.has(path) || excludes(path)) return true;
    for (let end = path.indexOf("/"); end >= 0; end = path.indexOf("/", end + 1))
      if (kept.has(path.slice(0, end + 1)) && existsSync(join(folder, path))) return true;
    try {
      return wouldIgnore(path);
    } catch (error) {
      // Without the rules, nobody knows whether the key may go.
      if (isSystemError(error)) return true;
      throw error;
    }
  };
}
