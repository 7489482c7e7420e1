/** The parts of which the messages of `deploy` are made. Scripts get the same texts as people. */
import { counted, readableText } from "../../../common/base/index.ts";
import {
  type Advice,
  adviceText,
  EXIT,
  Exit,
  type Severity,
  shellWord,
} from "../../../common/command-line/index.ts";
import type { Problem } from "../../../client/deploys/index.ts";
import { connectionWords } from "../connection-words.ts";
import type { Ctl } from "../ctl.ts";

/** A message names at most this many machines. The JSON output has all. */
const NAMES_SHOWN_MAX = 10;

export const oneLine = (text: string): string => readableText(text).replaceAll("\t", " ");

export function namesOf(names: readonly string[], max = NAMES_SHOWN_MAX): string {
  const more = names.length > max ? `, and ${names.length - max} more` : "";
  return oneLine(names.slice(0, max).join(", ")) + more;
}

/** One line for each reason, with the machines that have it. */
export function problemLines(problems: readonly Problem[]): string[] {
  const groups = [...Map.groupBy(problems, ({ reason }) => reason)];
  const lines = groups.slice(0, NAMES_SHOWN_MAX).map(([reason, same]) => {
    // Advice shows a line that begins with "$ " as a command, and a machine chooses its own name.
    const names = namesOf(same.map(({ machine }) => machine)).replace(/^\$/, "\\$&");
    return `${names}: ${oneLine(reason)}`;
  });
  const left = groups.slice(NAMES_SHOWN_MAX).flatMap(([, same]) => same);
  return left.length === 0 ? lines : [...lines, `and ${counted(left.length, "other machine")}`];
}

/** A line of `Advice` that can be pasted, and then goes to the same cluster as the same user. */
export function commandLine(
  ctl: Ctl,
  command: string,
  operands: readonly string[],
  ...flags: readonly string[]
): string {
  const words = [...connectionWords(ctl), command, ...argumentWords(operands, flags)];
  return `$ quordctl ${words.join(" ")}`;
}

/** An operand that looks like a flag must come after `--`. */
export function argumentWords(operands: readonly string[], flags: readonly string[]): string[] {
  const words = operands.map(shellWord);
  const looksLikeFlag = operands.some((word) => /^-./.test(word));
  return looksLikeFlag ? [...flags, "--", ...words] : [...words, ...flags];
}

/** How to get rid of an open stage. One that has failed, or was overtaken, should be undone. */
export function stageWays(ctl: Ctl, name: string, { isUndoing = false } = {}): string[] {
  const abort = commandLine(ctl, "deploy", [name], "--abort");
  if (isUndoing) return ["To take the remaining machines back to the keys:", abort];
  return [
    "To give the staged files to all machines, or to take them back:",
    commandLine(ctl, "deploy", [name], "--continue"),
    abort,
  ];
}

/** How to get rid of a stage that has changed only some of its keys. */
export function halfWrittenWays(ctl: Ctl, name: string): string[] {
  return [
    "The agents keep their files meanwhile. To write the remaining keys:",
    commandLine(ctl, "deploy", [name], "--continue"),
    "Or give the stage up, and then deploy any version of the folder with --prune:",
    commandLine(ctl, "deploy", [name], "--abort", "--force"),
  ];
}

/** The words for one key and its file, or for a folder. */
export function wordsFor(name: string): Readonly<Record<"keyHas" | "itsFile" | "file", string>> {
  return name.endsWith("/")
    ? { keyHas: "The keys have", itsFile: "their files", file: "files" }
    : { keyHas: "The key has", itsFile: "its file", file: "file" };
}

export function say(ctl: Ctl, severity: Severity, advice: Advice): void {
  ctl.err(adviceText(severity, advice, { out: ctl.io.stderr, env: ctl.env }));
}

/** Prints the advice as an error, and throws `Exit`. */
export function fail(ctl: Ctl, advice: Advice, status: number = EXIT.error): never {
  say(ctl, "Error", advice);
  throw new Exit(status);
}
