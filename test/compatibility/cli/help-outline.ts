/**
 * The parts of a help text that programs and habits depend on: how a command is called, its
 * subcommands, and its flags with their types and defaults. The comparison of command lines looks
 * at these alone, since quord explains its commands in its own words.
 */

/** `  -w, --write-out string   `: the name of a flag, and of the type of its value. */
const FLAG = /^ {2}(?:-\w, | {4})--[\w-]+(?: \w+)?/;
const COMMAND = /^ {2}([a-z][\w-]*) /;
/** A program's error message for a wrong call, above or below the help text. */
const ERROR = /^(Error: |Unknown help topic )/;

/** Reduces a help text to its outline. Returns other texts unchanged. */
export function helpOutline(text: string): string {
  const lines = text.split("\n");
  const isHelp = lines.some((line) => line === "Usage:" || FLAG.test(line));
  if (!isHelp) return text;
  const commands: string[] = [];
  const others: string[] = [];
  let heading = "";
  for (const [at, line] of lines.entries()) {
    if (ERROR.test(line)) others.push(line);
    else if (/^\S/.test(line)) heading = line;
    else if (FLAG.test(line)) others.push(flagOutline(lines, at));
    else if (heading === "Usage:" && line !== "") others.push(line);
    else if (heading !== "Examples:" && others.length > 0) {
      const name = COMMAND.exec(line)?.[1];
      if (name !== undefined) commands.push(`  ${name}`);
    }
  }
  return [...others, "Commands:", ...commands.toSorted()].join("\n");
}

/** A flag with its default, which stands at the end of a description of one or more lines. */
function flagOutline(lines: readonly string[], at: number): string {
  const [name] = FLAG.exec(lines[at]!)!;
  const rest = lines.slice(at + 1);
  const end = rest.findIndex((line) => FLAG.test(line) || !/^ {8}/.test(line));
  const description = [lines[at]!, ...rest.slice(0, end)].map((line) => line.trim()).join(" ");
  return name + (/ \(default [^:].*\)$/.exec(description)?.[0] ?? "");
}

/** The candidates that a program offers to a shell, without their descriptions. */
export const candidateNames = (text: string): string => text.replaceAll(/\t.*/g, "");
