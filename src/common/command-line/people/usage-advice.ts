/**
 * Advice on a wrong command line. It never repeats the values of flags, which may be passwords.
 */
import { quoteText } from "../../base/index.ts";
import { EXIT, type Failure, flagsOf, nameOf, type Path } from "../command.ts";
import { type Advice, withOperands } from "./advice.ts";
import { nearestNames, type ProgramName, suggestCommands } from "./suggestions.ts";

/**
 * Words that people bring from other tools, with the advice for each. A pattern is matched against
 * the command's names and the unknown word: `ls`, `lease ttl` or `get --recursive`. The lines for
 * an unknown command go through `withOperands`.
 */
export type Habits = readonly (readonly [pattern: RegExp, ...lines: string[]])[];

/** Subcommands that mean the same. */
const SYNONYMS = [
  "add grant save set create new put",
  "delete remove revoke disarm del rm clear",
  "list ls",
  "get show timetolive status info ttl",
  "keep-alive renew refresh",
  "enable on",
  "disable off",
].map((row) => row.split(" "));

/** Examples with these words are not offered: pasted, they would delete what nobody has named. */
const DESTRUCTIVE = / (?:del|delete|remove|replace|revoke|compaction|--prune|--yes)\b/;

const FILE_PROBLEM = /: (no such file or directory|permission denied|not a directory)\)?$/;

const VALUE_FORMS: Readonly<Record<string, string>> = {
  duration: "a time with its unit, ms, s, m or h: for example 10s, or 168h for 7 days",
  int: "a whole number without a unit, such as 60",
  uint: "a whole number without a sign or a unit, such as 60",
  bool: "no value: write the flag alone, and a key or a name after a space",
  strings: "a list with commas between",
};

/** The advice for a failure that the program has no better words for. */
export function usageAdvice(failure: Failure, program: ProgramName, habits: Habits): Advice {
  const { message, path, unknownWord } = failure;
  if (unknownWord !== undefined) return unknownCommand(failure, unknownWord, program, habits);
  if (/^(unknown (shorthand )?flag|bad flag syntax)/.test(message)) {
    return unknownFlag(failure, habits);
  }
  const name = /^(?:invalid argument .* for "|flag needs an argument: )--([\w-]+)/.exec(
    message,
  )?.[1];
  const flag = flagsOf(path)[name ?? ""];
  if (flag !== undefined) {
    return [`--${name} takes ${VALUE_FORMS[flag.kind] ?? "a value"}.`, `--${name}: ${flag.usage}`];
  }
  const lines = message.split("\n") as [string, ...string[]];
  if (/\b(open|stat|mkdir) /.test(message) && FILE_PROBLEM.test(message)) {
    return [
      ...lines,
      "Check the path, that its folder exists, and that you may use it. A relative path begins in the current folder.",
    ];
  }
  const formats = flagsOf(path)["write-out"]?.usage;
  if (formats && message.endsWith("output format")) return [...lines, `--write-out: ${formats}`];
  // The status of a program that the command has run says nothing about the command line.
  if (message.startsWith("exit status")) return lines;
  const isUsage = failure.isUsage || failure.status === EXIT.badArgs;
  if (isUsage) return [...lines, ...usageLines(path)];
  const isInput = failure.status === EXIT.badFeature || failure.status === EXIT.invalidInput;
  return isInput ? [...lines, helpLine(path)] : lines;
}

function unknownCommand(
  { path, argv }: Failure,
  word: string,
  program: ProgramName,
  habits: Habits,
): Advice {
  const what = `${fullName(path)} has no command ${quoteText(word)}.`;
  const habit = habitOf(habits, path, word);
  if (habit !== undefined) {
    // A line with flags keeps the placeholders, because the flags may name another cluster.
    const operands = argv[0] === word ? argv.slice(1) : [];
    return [what, ...habit.map((line) => withOperands(line, operands))];
  }
  const names = path.at(-1)!.commands!.map(nameOf);
  const near =
    path.length === 1
      ? suggestCommands(program, word)
      : nearSubcommands(word, names).map((name) => `${fullName(path)} ${name}`);
  if (near.length > 0) return [what, "Did you mean:", ...near.map((line) => `$ ${line}`)];
  const meant = argv.find((arg) => names.includes(arg));
  if (meant !== undefined && argv[0]!.startsWith("-")) {
    return [
      `The words before "${meant}" are not understood.`,
      "Write the command first, and each flag with at most one value:",
      `$ ${fullName(path)} ${meant} ... --FLAG=VALUE`,
    ];
  }
  return [what, `Its commands are: ${names.toSorted().join(", ")}.`, helpLine(path)];
}

function nearSubcommands(word: string, names: readonly string[]): readonly string[] {
  const near = nearestNames(word, names);
  if (near.length > 0) return near;
  return SYNONYMS.find((row) => row.includes(word))?.filter((name) => names.includes(name)) ?? [];
}

function unknownFlag({ message, path }: Failure, habits: Habits): Advice {
  const [, dashes = "-", name = ""] = / (-+)([\w-]*)/.exec(message) ?? [];
  // What follows a single letter may be its value, as in `-pSECRET`.
  const shown = dashes === "-" ? `-${name.slice(0, 1)}` : dashes + name;
  const flags = flagsOf(path);
  if (Object.hasOwn(flags, name)) return [`Write --${name} with two dashes.`];
  const what = `${fullName(path)} has no flag ${shown}.`;
  const habit = habitOf(habits, path, dashes + name);
  if (habit !== undefined) return [what, ...habit];
  const near = nearestNames(name, Object.keys(flags));
  if (near.length > 0) {
    return [what, "Did you mean:", ...near.map((one) => `--${one} (${flags[one]!.usage})`)];
  }
  const own = Object.keys(path.at(-1)!.flags).map((one) => `--${one}`);
  const use = path.at(-1)!.use.split(" (")[0]!;
  const words: readonly string[] = use.match(/(?:--[a-z]+ )?<[^<>]*>/g) ?? [];
  const needed = words.filter((word) => word.startsWith("--"));
  const operands = words.filter((word) => !needed.includes(word));
  const asOperand = [
    "If it is an argument that begins with a dash, write -- before the arguments:",
    ["$", fullName(path), ...needed, "--", ...operands].join(" "),
  ];
  return [
    what,
    ...(operands.length > 0 && path.at(-1)!.run ? asOperand : []),
    own.length > 0 ? `Its flags are: ${own.join(", ")}.` : helpLine(path),
  ];
}

function habitOf(habits: Habits, path: Path<never>, word: string): readonly string[] | undefined {
  const typed = [...path.slice(1).map(nameOf), word].join(" ");
  for (const [pattern, ...lines] of habits) if (pattern.test(typed)) return lines;
  return undefined;
}

function usageLines(path: Path<never>): readonly string[] {
  const { use, example } = path.at(-1)!;
  // The other lines of an example prepare its keys, and would overwrite or delete the user's.
  const own = example?.split("\n").filter((line) => line.includes(fullName(path))) ?? [];
  const examples = own.filter((line) => !DESTRUCTIVE.test(line)).map((line) => `$ ${line}`);
  return [
    `Usage: ${fullName(path.slice(0, -1))} ${use}`,
    ...(examples.length > 0 ? ["For example:", ...examples] : []),
    helpLine(path),
  ];
}

const fullName = (path: Path<never>): string => path.map(nameOf).join(" ");
const helpLine = (path: Path<never>): string => `"${fullName(path)} --help" says more.`;
