/** Parses the files that `deploy` would change, so that a slip reaches no machine. */
import { basename, join } from "node:path";
import { bytesToAnyText, quoteText, utf16Problem } from "../../../common/base/index.ts";
import type { Advice } from "../../../common/command-line/index.ts";
import { matcherOf } from "../../../common/files/index.ts";
import { KeyFileError } from "../../../wire/key-files/index.ts";
import { type FileFormat, fileFormatOf, syntaxProblem } from "../../../wire/policy/index.ts";
import { readWholeFile } from "../../../wire/settings-files/index.ts";
import type { StagedFile } from "../../../client/rollouts/index.ts";
import { fileProblem } from "../file-problem.ts";
import { flagFor, linesFor } from "./patterns.ts";
import type { Task } from "./task.ts";

/** Each parser of XML must read UTF-16, and Windows itself writes the other files in it. */
const MAY_BE_UTF_16 = /\.(?:xml|config|reg|inf|rdp|vbs|ps[dm]?1)$/i;
/** The programs that read these files allow comments and trailing commas. */
const isLenientJson = matcherOf([
  "appsettings*.json",
  "[jt]sconfig*.json",
  "devcontainer.json",
  ".devcontainer.json",
  ".eslintrc.json",
  "**/.vscode/*.json",
]);
/** Helm, Ansible and Puppet keep their templates in such a folder, and fill in the tags first. */
const IN_TEMPLATES = /(?:^|\/)templates\//;
const TEMPLATE_TAG = /\{[{%]|<%/;

interface Source {
  /** The path that patterns are matched with. */
  readonly path: string;
  /** As a message names the file. */
  readonly shown: string;
  /** The names whose endings tell the format. The first known ending counts. */
  readonly names: readonly string[];
}

type Change = Pick<StagedFile, "key" | "present" | "staged">;
type Refusal = Source & { readonly problem: string };

/** Why the changes are refused; undefined if they may go. `path` is the task's file or folder. */
export function syntaxAdvice(
  task: Pick<Task, "name" | "patterns">,
  path: string,
  changes: readonly Change[],
): Advice | undefined {
  const refusals = refusalsOf(task, path, changes);
  if (refusals.length === 0) return undefined;
  const file = refusals.length === 1 ? "the file" : "the files";
  return [
    ...linesOf(refusals),
    `Nothing was deployed. Correct ${file}, and run the command again.`,
    `If your program can read ${file}, add ${flagOf(refusals)}`,
  ];
}

/** Further lines for a refusal of a folder, at which nobody knows yet which files have changed. */
export function syntaxHint(task: Task, folder: string, files: readonly Change[]): string[] {
  const refusals = refusalsOf(task, folder, files);
  if (refusals.length === 0) return [];
  const way = `If such a file is new or changed, correct it, or also add ${flagOf(refusals)}`;
  return [...linesOf(refusals), way];
}

function refusalsOf(
  task: Pick<Task, "name" | "patterns">,
  path: string,
  changes: readonly Change[],
): Refusal[] {
  const isUnparsed = matcherOf(task.patterns.noParse);
  return changes.flatMap(({ key, present, staged }) => {
    // File records and the markers of folders end in a slash.
    if (staged === undefined || key.endsWith("/")) return [];
    const source = sourceOf(task.name, path, key);
    if (isUnparsed(source.path)) return [];
    // A new file may be empty. If a file has become empty, the command that writes it has failed.
    if (isBlank(staged) && isBlank(present)) return [];
    const problem = key === task.name && isBlank(staged) ? "is empty" : problemOf(source, staged);
    return problem === undefined ? [] : [{ ...source, problem }];
  });
}

function linesOf(refusals: readonly Refusal[]): Advice {
  return linesFor(refusals.map(({ shown, problem }) => `${shown} ${problem}`));
}

function flagOf(refusals: readonly Refusal[]): string {
  const paths = refusals.map(({ path }) => path);
  return flagFor("no-parse", paths, { mayWiden: true });
}

function sourceOf(name: string, path: string, key: string): Source {
  if (name.endsWith("/")) {
    const inner = key.slice(name.length);
    return { path: inner, shown: quoteText(join(path, inner)), names: [key] };
  }
  if (path === "-") return { path: basename(key), shown: "standard input", names: [key] };
  return { path: basename(path), shown: quoteText(path), names: [key, path] };
}

const isBlank = (file: Uint8Array | undefined): boolean =>
  file === undefined || bytesToAnyText(file).trim() === "";

function problemOf({ path, names }: Source, file: Uint8Array): string | undefined {
  const format = names.map(fileFormatOf).find((it) => it !== undefined);
  if (format !== undefined) {
    const isTemplate = IN_TEMPLATES.test(path) && TEMPLATE_TAG.test(bytesToAnyText(file));
    if (isTemplate) return undefined;
    const finding = fileProblem(file, format);
    if (finding !== undefined) return `should be a ${format} file, but ${finding}`;
    const problem = isLenientJson(path) ? undefined : parseProblem(file, format);
    if (problem !== undefined) return problem;
  }
  // YAML allows UTF-16, and most endings promise nothing, but many programs cannot read it.
  return names.some((it) => MAY_BE_UTF_16.test(it)) ? undefined : utf16Problem(file);
}

function parseProblem(file: Uint8Array, format: FileFormat): string | undefined {
  try {
    return void readWholeFile(file, format);
  } catch (error) {
    if (error instanceof KeyFileError) return `is ${syntaxProblem(format, error.message)}`;
    if (error instanceof RangeError) return "is nested too deeply to be parsed";
    throw error;
  }
}
