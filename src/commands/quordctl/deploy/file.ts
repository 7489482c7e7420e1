/** Reads one file of `deploy`, and refuses what no machine should get. */
import { existsSync } from "node:fs";
import {
  bytesToAnyText,
  encodingOf,
  errnoText,
  quoteText,
  type SystemError,
} from "../../../common/base/index.ts";
import { type Advice, EXIT } from "../../../common/command-line/index.ts";
import { KeyFileError } from "../../../wire/key-files/index.ts";
import { fileFormatOf, syntaxProblem } from "../../../wire/policy/index.ts";
import { readWholeFile } from "../../../wire/settings-files/index.ts";
import type { Ctl } from "../ctl.ts";
import { fileProblem } from "../file-problem.ts";
import { overLimit, RAISE_LIMIT, readInput } from "../input.ts";
import { commandLine, fail } from "./messages.ts";

/** What Git checks out in place of a large file, unless Git LFS is installed. */
const LFS_POINTER = /^version https:\/\/git-lfs\.github\.com\/spec\/v1\r?\n/;
/** Each parser of XML must read UTF-16, and Windows itself writes the other files in it. */
const MAY_BE_UTF_16 = /\.(?:xml|config|reg|inf|rdp|vbs|ps[dm]?1)$/i;

/**
 * The path `-` is standard input. `mayBeEmpty` holds only for a file that is not parsed. Throws
 * `Exit`.
 */
export async function readDeployFile(
  ctl: Ctl,
  key: string,
  path: string,
  { mayBeEmpty = false } = {},
): Promise<Uint8Array> {
  const refuse = (advice: Advice): never => fail(ctl, advice, EXIT.invalidInput);
  const name = path === "-" ? "standard input" : quoteText(path);
  const file =
    (await readInput(ctl.io, path, ctl.sendBytesMax).catch((error: SystemError) =>
      refuse(readingAdvice(ctl, key, path, error)),
    )) ?? refuse([overLimit(name, ctl.sendBytesMax), RAISE_LIMIT]);
  const text = bytesToAnyText(file);
  if (LFS_POINTER.test(text))
    refuse([`${name} is only a pointer of Git LFS`, "Fetch the file itself:", "$ git lfs pull"]);
  if (!mayBeEmpty && text.trim() === "") {
    refuse([
      `${name} is empty`,
      "Check the command that should have written it. If the file is meant to have no settings, " +
        "write a comment into it.",
    ]);
  }
  const problem = problemOf(fileFormatOf(key) ? key : path, file);
  if (problem !== undefined) {
    refuse([
      `${name} ${problem}`,
      "Nothing was deployed. Correct the file, and run the command again.",
      "If your program reads it as it is, give the key and the file another ending, such as " +
        ".jsonc or .conf. It is then not parsed.",
    ]);
  }
  // Windows PowerShell writes UTF-16 for `>`. YAML allows it, and most endings promise nothing.
  if (encodingOf(file) !== "utf-8" && ![key, path].some((it) => MAY_BE_UTF_16.test(it))) {
    refuse([
      `${name} is in UTF-16, which many programs cannot read`,
      "Nothing was deployed. Save the file as UTF-8, and run the command again.",
      "If your program needs UTF-16, store the file with put, which reaches all machines at once.",
    ]);
  }
  return file;
}

function readingAdvice(ctl: Ctl, key: string, path: string, error: SystemError): Advice {
  const what = `cannot read ${quoteText(path)}: ${errnoText(error)}`;
  if (error.code === "EISDIR") {
    const ways =
      "One key holds one file. Name that file, or end the prefix of a folder in a slash:";
    return [what, ways, commandLine(ctl, "deploy", [`${key}/`, path])];
  }
  if (error.code !== "ENOENT") return [what];
  if (!existsSync(key)) return [what, "After the key comes the path of a file, or - for a pipe."];
  return [what, "The key comes first, and then the file:", commandLine(ctl, "deploy", [path, key])];
}

/** Why the file is not what the ending of `name` promises. Other endings promise nothing. */
function problemOf(name: string, file: Uint8Array): string | undefined {
  const format = fileFormatOf(name);
  if (format === undefined) return undefined;
  const finding = fileProblem(file, format);
  if (finding !== undefined) return `should be a ${format} file, but ${finding}`;
  try {
    return void readWholeFile(file, format);
  } catch (error) {
    if (error instanceof KeyFileError) return `is ${syntaxProblem(format, error.message)}`;
    if (error instanceof RangeError) return "is nested too deeply to be parsed";
    throw error;
  }
}
