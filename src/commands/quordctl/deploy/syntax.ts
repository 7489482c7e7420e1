/** Parses the files that `deploy` would change, so that a slip reaches no machine. */
import { basename, join } from "node:path";
import { bytesToAnyText, encodingOf, quoteText } from "../../../common/base/index.ts";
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

/** Why the changes are refused; undefined if they may go. `path` is the task's file or folder. */
export function syntaxAdvice(
  task: Pick<Task, "name" | "patterns">,
  path: string,
  changes: readonly StagedFile[],
): Advice | undefined {
  const isUnparsed = matcherOf(task.patterns.noParse);
  const problems = changes.flatMap(({ key, present, staged }) => {
    // File records and the markers of folders end in a slash.
    if (staged === undefined || key.endsWith("/")) return [];
    const source = sourceOf(task.name, path, key);
    // A new file may be empty. If a file has become empty, the command that writes it has failed.
    if (isBlank(staged) && isBlank(present)) return [];
    const problem = key === task.name && isBlank(staged) ? "is empty" : problemOf(source, staged);
    if (problem === undefined) return [];
    return isUnparsed(source.path) ? [] : [{ ...source, problem }];
  });
  if (problems.length === 0) return undefined;
  const paths = problems.map((it) => it.path);
  const file = problems.length === 1 ? "the file" : "the files";
  return [
    ...linesFor(problems.map(({ shown, problem }) => `${shown} ${problem}`)),
    `Nothing was deployed. Correct ${file}, and run the command again.`,
    `If your program can read ${file}, add ${flagFor("no-parse", paths, { mayWiden: true })}`,
  ];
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
  // Windows PowerShell writes UTF-16 for `>`. YAML allows it, and most endings promise nothing.
  if (encodingOf(file) === "utf-8" || names.some((it) => MAY_BE_UTF_16.test(it))) return undefined;
  return "is in UTF-16, which many programs cannot read: save the file as UTF-8";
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
