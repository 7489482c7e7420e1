import { type Command, HELP, nameOf, type Path } from "./command.ts";
import { type Flags, flagUsages } from "./flags.ts";

/**
 * Help texts. The order of their sections and the form of the usage lines are those of etcd's
 * commands, which users and scripts know. The sentences are quord's own.
 */

const NAME_WIDTH_MIN = 11;

export interface HelpStyle {
  /** The program's name in the texts. Help shows the name that the program was called by. */
  readonly ownName: string;
  /** The headings under which the root lists its commands, in order; none for one plain list. */
  readonly groups: readonly string[];
  /** Whether help texts show the root's flags. If false, not even the root's own help does. */
  readonly rootFlagsShown: boolean;
  /** The last line of every help text; none when empty. */
  readonly helpFooter: string;
}

/** What `--help` prints. */
export function helpText(path: Path<never>, style: HelpStyle): string {
  const { short, long, commands } = path.at(-1)!;
  const about = long === undefined ? `${short}.` : `${short}.\n\n${long.trim()}`;
  const usage = usageText(path, style);
  const gap = commands === undefined && style.helpFooter !== "" ? "\n" : "";
  return `${underCalledName(about, path, style)}\n\n${usage}${gap}${style.helpFooter}`;
}

/** The usage text that is printed after an invalid command line. */
export function usageText(path: Path<never>, style: HelpStyle): string {
  const command = path.at(-1)!;
  const full = path.map(nameOf).join(" ");
  let text = "Usage:";
  if (command.run !== undefined) text += `\n  ${useLine(path)}`;
  if (command.commands !== undefined) text += `\n  ${full} [command]`;
  if (command.example !== undefined) text += `\n\nExamples:\n${indented(command.example)}`;
  if (command.commands !== undefined) text += listing(path, style.groups);
  text += flagSection("Flags", localFlags(path, style));
  text += flagSection("Global Flags", inheritedFlags(path, style));
  if (command.commands !== undefined) text += `\n\n"${full} <command> --help" explains a command.`;
  return `${underCalledName(text, path, style)}\n`;
}

function underCalledName(text: string, path: Path<never>, { ownName }: HelpStyle): string {
  return text.replaceAll(ownName, nameOf(path[0]!));
}

const indented = (text: string) => text.trim().replaceAll(/^(?=.)/gm, "  ");

function useLine(path: Path<never>): string {
  const command = path.at(-1)!;
  const above = path.slice(0, -1).map(nameOf);
  const line = [...above, command.use].join(" ");
  return command.plainUseLine === true ? line : `${line} [flags]`;
}

function flagSection(title: string, flags: Flags): string {
  if (Object.keys(flags).length === 0) return "";
  return `\n\n${title}:\n${flagUsages(flags).trimEnd()}`;
}

/**
 * The flags of the command itself. A command may declare a flag of its group again, so that its
 * `run` knows the type; such a flag is shown with the group's.
 */
function localFlags(path: Path<never>, style: HelpStyle): Flags {
  if (path.length === 1 && !style.rootFlagsShown) return {};
  const command = path.at(-1)!;
  const inherited = inheritedFlags(path, style);
  const own = Object.entries({ ...command.persistentFlags, ...command.flags, ...HELP });
  return Object.fromEntries(own.filter(([name]) => inherited[name] === undefined));
}

function inheritedFlags(path: Path<never>, style: HelpStyle): Flags {
  const above = path.slice(style.rootFlagsShown ? 0 : 1, -1);
  return Object.assign({}, ...above.map((command) => command.persistentFlags)) as Flags;
}

function listing(path: Path<never>, groups: readonly string[]): string {
  const commands = path.at(-1)!.commands ?? [];
  const width = Math.max(NAME_WIDTH_MIN, ...commands.map((command) => nameOf(command).length));
  const lines = (listed: readonly Command<never>[]) =>
    listed.map((command) => `\n  ${nameOf(command).padEnd(width)} ${command.short}`).join("");
  if (path.length > 1 || groups.length === 0) return `\n\nAvailable Commands:${lines(commands)}`;
  return groups
    .map((group) => `\n\n${group}:${lines(commands.filter((c) => c.group === group))}`)
    .join("");
}
