/** Reads one file of `deploy`, and refuses what no machine should get. */
import { existsSync } from "node:fs";
import {
  bytesToAnyText,
  bytesToText,
  errnoText,
  quoteText,
  type SystemError,
} from "../../../common/base/index.ts";
import { type Advice, EXIT } from "../../../common/command-line/index.ts";
import type { Ctl } from "../ctl.ts";
import { overLimit, RAISE_LIMIT, readInput } from "../input.ts";
import { commandLine, fail } from "./messages.ts";

/** What Git checks out in place of a large file, unless Git LFS is installed. */
const LFS_POINTER = /^version https:\/\/git-lfs\.github\.com\/spec\/v1\r?\n/;
/** How a file begins that git-crypt has not decrypted. */
const LOCKED = "\0GITCRYPT\0";
const HEAD_BYTES = 64;

/** The path `-` is standard input. Throws `Exit`. */
export async function readDeployFile(ctl: Ctl, key: string, path: string): Promise<Uint8Array> {
  const refuse = (advice: Advice): never => fail(ctl, advice, EXIT.invalidInput);
  const name = path === "-" ? "standard input" : quoteText(path);
  const file =
    (await readInput(ctl.io, path, ctl.sendBytesMax).catch((error: SystemError) =>
      refuse(readingAdvice(ctl, key, path, error)),
    )) ?? refuse([overLimit(name, ctl.sendBytesMax), RAISE_LIMIT]);
  const placeholder = placeholderOf(file);
  if (placeholder !== undefined) refuse([`${name} ${placeholder.what}`, ...placeholder.ways]);
  if (path === "-" && bytesToAnyText(file).trim() === "") {
    refuse([
      `${name} is empty`,
      "Check the command that should have written it. If the file is meant to have no settings, " +
        "write a comment into it.",
    ]);
  }
  return file;
}

/** What is wrong if a checkout has only a placeholder of the file, and the advice for that. */
export function placeholderOf(file: Uint8Array): { what: string; ways: string[] } | undefined {
  const head = bytesToText(file.subarray(0, HEAD_BYTES));
  if (LFS_POINTER.test(head))
    return {
      what: "is only a pointer of Git LFS",
      ways: ["Fetch the file itself:", "$ git lfs pull"],
    };
  if (head.startsWith(LOCKED))
    return { what: "is locked by git-crypt", ways: ["Decrypt the file:", "$ git-crypt unlock"] };
  return undefined;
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
