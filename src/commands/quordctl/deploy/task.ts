/** Turns the command line of `deploy` into a task, before any file or cluster is read. */
import { existsSync } from "node:fs";
import { formatDuration, quoteText } from "../../../common/base/index.ts";
import {
  boolFlag,
  durationFlag,
  EXIT,
  type FlagValues,
  stringFlag,
  stringsFlag,
  uintFlag,
} from "../../../common/command-line/index.ts";
import type { Point } from "../../../common/points/index.ts";
import { batchProblem, DEFAULT_PACE, type Request } from "../../../client/deploys/index.ts";
import { pointOf } from "../../changes/index.ts";
import type { Ctl } from "../ctl.ts";
import { badArgs } from "../define.ts";
import { hidesValues, PLAN_VALUES_FLAG } from "../plan-values.ts";
import { commandLine, fail } from "./messages.ts";

/** The status of `--exit-code`. No error of quordctl has it. */
export const EXIT_DRIFT = 7;
/** A note is part of the record, which all machines read after each batch. */
const NOTE_CHARS_MAX = 1000;

export const DEPLOY_FLAGS = {
  prune: boolFlag("delete the keys of the prefix that have no file"),
  include: stringsFlag("patterns of files to take although Git ignores them", []),
  exclude: stringsFlag("patterns of files to leave out; their keys stay", []),
  "no-parse": stringsFlag("patterns of files that only their program can read", []),
  "in-parts": boolFlag("let a change that is too large take several transactions"),
  note: stringFlag("store this text with the change, such as the commit's name"),
  to: stringFlag("deploy the state of a revision or a time, and no file"),
  min: uintFlag("how many machines must take stages", 1),
  batch: stringFlag("machines in each batch after the first: N or N%", DEFAULT_PACE.batch),
  hold: durationFlag("how long each machine must be healthy without a break", DEFAULT_PACE.holdMs),
  wait: durationFlag("how long a batch may take to become current", DEFAULT_PACE.waitMs),
  skip: stringsFlag("leave out these machines; they change with the keys", []),
  machines: stringsFlag("a trial: give the files only to these machines, and stop", []),
  continue: boolFlag("go on with the open stage, at its pace unless flags set another"),
  abort: boolFlag("take the machines of the open stage back to the keys"),
  force: boolFlag("with --abort: go on although healthy machines break"),
  ...PLAN_VALUES_FLAG,
  "dry-run": boolFlag("show the plan, and fail if it would be refused"),
  "exit-code": boolFlag(`with --dry-run: only compare, and exit with ${EXIT_DRIFT} on drift`),
  yes: boolFlag("do not ask; needed without a terminal"),
};

type Flags = FlagValues<typeof DEPLOY_FLAGS>;

export interface Task {
  /** A key, or the prefix of a folder, which ends in a slash. */
  readonly name: string;
  /** Of a file or a folder. Undefined for `--to`, `--continue` and `--abort`. */
  readonly path: string | undefined;
  /** As in a `.gitignore`, for paths within the folder, or for the name of the one file. */
  readonly patterns: Readonly<Record<"include" | "exclude" | "noParse", readonly string[]>>;
  readonly to: { readonly text: string; readonly point: Point } | undefined;
  readonly isAbort: boolean;
  readonly isForced: boolean;
  readonly request: Omit<Request, "files">;
  readonly isDryRun: boolean;
  readonly tellsDrift: boolean;
  readonly asks: boolean;
  readonly keysOnly: boolean;
}

/** Throws `Exit`. */
export function taskOf(ctl: Ctl, args: readonly string[], flags: Flags): Task {
  checkFlags(ctl, flags);
  const [name, path] = operandsOf(ctl, args, flags);
  const ofFolder = flags.prune ? "prune" : ["include", "exclude"].find((it) => ctl.given(it));
  if (ofFolder !== undefined && !(path !== undefined && name.endsWith("/")))
    badArgs(`--${ofFolder} needs a prefix that ends in a slash, and a folder`);
  if (/^rollout-(?:notes|reports|stages|values)\//.test(name))
    badArgs(`deploy keeps its own keys under ${quoteText(name)}: choose another prefix`);
  const to = ctl.given("to") ? { text: flags.to, point: pointOf(flags.to) } : undefined;
  const asks = !flags.yes && !flags["dry-run"];
  const wayOut = "add --yes, or --dry-run to see the plan";
  if (asks && path === "-") badArgs(`standard input has the file, and cannot answer: ${wayOut}`);
  if (asks && (ctl.io.stdin as Partial<NodeJS.ReadStream>).isTTY !== true) {
    badArgs(`there is no terminal to ask at: ${wayOut}`);
  }
  // A flag that is left out must not replace the pace of an open stage by its default.
  const ifGiven = <Name extends keyof Flags>(name: Name): Flags[Name] | undefined =>
    ctl.given(name) ? flags[name] : undefined;
  const pace = { batch: ifGiven("batch"), holdMs: ifGiven("hold"), waitMs: ifGiven("wait") };
  const request = {
    pace,
    prunes: flags.prune || to !== undefined,
    inParts: flags["in-parts"],
    note: flags.note || undefined,
    min: ifGiven("min"),
    skip: flags.skip,
    machines: ifGiven("machines"),
  };
  const { abort: isAbort, force: isForced, "dry-run": isDryRun, "exit-code": tellsDrift } = flags;
  const keysOnly = hidesValues(ctl, flags);
  const patterns = { include: flags.include, exclude: flags.exclude, noParse: flags["no-parse"] };
  return {
    name,
    path,
    patterns,
    to,
    isAbort,
    isForced,
    request,
    isDryRun,
    tellsDrift,
    asks,
    keysOnly,
  };
}

function checkFlags(ctl: Ctl, flags: Flags): void {
  if (flags.abort && flags.continue) {
    badArgs("--continue finishes a stage, and --abort undoes it: give only one of them");
  }
  const stray = ["batch", "hold", "skip", "machines", "min", "note"].find((name) =>
    ctl.given(name),
  );
  if (flags.abort && stray) {
    badArgs(`--abort takes all machines back, in the stage's own batches: leave out --${stray}`);
  }
  if (flags.force && !flags.abort) badArgs("--force needs --abort");
  const usesStage = flags.abort || flags.continue;
  if (usesStage && ctl.given("to")) badArgs("an open stage has its own files: leave out --to");
  if (flags["exit-code"] && (usesStage || !flags["dry-run"]))
    badArgs("--exit-code needs --dry-run, and files to compare the keys with");
  if (flags.min === 0)
    badArgs("--min must be at least 1: to change keys untried, use put or import");
  if (flags.note.length > NOTE_CHARS_MAX)
    badArgs(`--note has more than ${NOTE_CHARS_MAX} characters: name the commit, not its message`);
  const problem = batchProblem(flags.batch);
  if (problem !== undefined) badArgs(`--batch ${quoteText(flags.batch)}: ${problem}`);
  if (flags.hold < 0) badArgs("--hold must not be negative");
  if (flags.wait <= 0) {
    badArgs(`--wait ${formatDuration(flags.wait)} would fail each batch: give a time such as 3m`);
  }
  // An unset shell variable must not turn a trial into a deployment to all machines.
  if (ctl.given("machines") && (flags.machines.length === 0 || flags.machines.includes(""))) {
    badArgs("--machines has an empty name: write the names as in --machines web1,web2");
  }
  // Nor must it let a file go that the pattern was to keep back.
  if (ctl.given("exclude") && (flags.exclude.length === 0 || flags.exclude.includes("")))
    badArgs("--exclude has an empty pattern: write the patterns as in --exclude '*.md,tests/'");
  const both = flags.machines.find((machine) => flags.skip.includes(machine));
  if (both !== undefined) {
    badArgs(`${quoteText(both)} is in --machines and in --skip: leave it out of one of them`);
  }
}

function operandsOf(ctl: Ctl, args: readonly string[], flags: Flags): [string, string?] {
  const refuse = (what: string, ...lines: string[]): never =>
    fail(ctl, [what, ...lines], EXIT.badArgs);
  const [key, path] = args;
  if (key === "" || path === "") badArgs(`the ${key === "" ? "key" : "file's name"} is empty`);
  if (flags.abort || flags.continue) {
    const flag = flags.abort ? "--abort" : "--continue";
    if (args.length === 1) return [key!];
    const line = commandLine(ctl, "deploy", [key ?? "KEY"], flag);
    refuse(`${flag} needs one key, and no file, because the stage has the file`, line);
  }
  if (ctl.given("to")) {
    if (args.length === 1) return [key!];
    const line = commandLine(ctl, "deploy", [key ?? "KEY"], "--to REVISION");
    refuse("--to needs one key or prefix, and no file, because the history has the files", line);
  }
  if (args.length === 2) return [key!, path!];
  const line = commandLine(ctl, "deploy", [key ?? "KEY", key?.endsWith("/") ? "FOLDER" : "FILE"]);
  if (args.length > 2) {
    const commas = "Names in --machines and --skip are separated by commas, without spaces.";
    refuse(`deploy needs one key and one file, but got ${args.length} arguments`, line, commas);
  }
  const what = `deploy needs ${key?.endsWith("/") ? "a prefix and a folder" : "a key and a file"}`;
  if (key !== undefined && (key === "-" || existsSync(key))) {
    const first = 'The key comes first. It is the "key" under "templates" in the agents\' files:';
    refuse(what, first, commandLine(ctl, "deploy", ["KEY", key]));
  }
  return refuse(
    what,
    line,
    'Write the name of the file without "<". For a pipe, write - as the file.',
  );
}
