/** Words each refusal of a deployment, with its way out. */
import { posix } from "node:path";
import { formatDuration, quoteText } from "../../../common/base/index.ts";
import { type Advice, nearestNames, shellWord } from "../../../common/command-line/index.ts";
import type { Refusal } from "../../../client/deploys/index.ts";
import type { Read } from "../../../client/core/index.ts";
import {
  followedKeys,
  grantsToFollow,
  openStages,
  readRows,
  recordKeyOf,
  selectionOf,
} from "../../../client/rollouts/index.ts";
import type { Ctl } from "../ctl.ts";
import { commandLine, halfWrittenWays, namesOf, oneLine } from "./messages.ts";
import { grantLine } from "./permissions.ts";
import { TURN_STAGES_ON } from "./plan-view.ts";
import { stageSentences, waysOutOf } from "./stage-view.ts";
import type { Task } from "./task.ts";

/** How many unknown names get a suggestion, and how many other keys are listed. */
const SUGGESTIONS_MAX = 5;
const TURN_REPORTS_ON =
  'In the file of each agent, give the key an entry under "templates" with "stages: true". Then ' +
  'start the agent, or send it SIGHUP. With only "report: true", it gets each file when the key ' +
  "changes. Its user must be allowed to write rollout-reports/.";
const ONE_STAGE =
  "The stage has the files of an earlier deploy, and a key has only one stage at a time. When it " +
  "has ended, run this command again.";

/** Reads only to make suggestions, and does without them if that fails. */
export async function refusalAdvice(
  ctl: Ctl,
  read: Read,
  task: Task,
  refusal: Refusal,
): Promise<Advice> {
  if (isAboutParts(refusal)) return partsAdvice(ctl, task, refusal);
  const { name: key } = task;
  const name = quoteText(key);
  const abort = commandLine(ctl, "deploy", [key], "--abort");
  switch (refusal.kind) {
    case "noMachines":
      return [
        `no machine reports on ${name}`,
        ...(await keyHints(ctl, read, task)),
        ...(hasFiles(task)
          ? untriedWays(ctl, task)
          : ["Start the agents, or undo the stage:", abort]),
      ];
    case "untried":
      return [
        `no machine that follows ${namesOf(refusal.keys.map(quoteText))} takes stages`,
        "Skipped machines do not count.",
        `These would all get an untried file at once: ${namesOf(refusal.machines)}`,
        TURN_STAGES_ON,
        ...untriedWays(ctl, task, refusal.keys[0]),
      ];
    case "endRefused":
      return [
        `nothing was deployed: ${oneLine(refusal.reason)}`,
        "The last transaction also deletes the stage, and one staged value for each changed file.",
      ];
    case "tooFew":
      return [
        `machines that take stages of ${name}: ${refusal.count}, --min: ${refusal.min}`,
        `Machines that are down or skipped do not count. ${TURN_STAGES_ON} To see which report:`,
        commandLine(ctl, "rollout", [key]),
        ...(refusal.count === 0 ? untriedWays(ctl, task) : []),
      ];
    case "noStage":
      return noStageAdvice(ctl, read, task);
    case "stageOpen": {
      const { stage } = refusal;
      return [...stageSentences({ stage }), ...waysOutOf(ctl, { stage }), ONE_STAGE];
    }
    case "overtaken":
      return [
        `the stage of ${name} cannot be finished, as somebody has written ${namesOf(refusal.keys)}`,
        "Machines that follow none of those keys still have staged files. Take them back, and then " +
          "deploy again:",
        abort,
      ];
    case "unknownRecord":
      return [
        `${quoteText(recordKeyOf(key))} is no stage that this quordctl knows`,
        "If a newer quordctl has written it, use that one. Otherwise, delete it:",
        commandLine(ctl, "del", [recordKeyOf(key)]),
      ];
    case "fileChanged":
      return [
        `somebody has changed or deleted a staged file of ${name}`,
        "Undo the stage, and then deploy again:",
        abort,
      ];
    default:
      return machinesAdvice(ctl, read, task, refusal);
  }
}

const PARTS_KINDS = ["needsParts", "tooLarge", "mixedFiles", "halfStored", "halfWritten"] as const;
type PartsRefusal = Extract<Refusal, { kind: (typeof PARTS_KINDS)[number] }>;

function isAboutParts(refusal: Refusal): refusal is PartsRefusal {
  return PARTS_KINDS.some((kind) => kind === refusal.kind);
}

function partsAdvice(ctl: Ctl, task: Task, refusal: PartsRefusal): Advice {
  const { name: key } = task;
  const name = quoteText(key);
  switch (refusal.kind) {
    case "needsParts":
      return [
        "nothing was deployed: the change is too large for one transaction; add --in-parts",
        "The keys then change in several transactions, and each agent keeps its files until the last:",
        deployLine(ctl, { ...task, request: { ...task.request, inParts: true } }),
        `The limit: ${oneLine(refusal.reason)}`,
      ];
    case "tooLarge":
      return tooLargeAdvice(refusal.key);
    case "mixedFiles":
      return [
        `at that point, a deployment in parts had changed only some keys of ${name}`,
        "Choose the revision at which that deployment has ended, or the state before it:",
        commandLine(ctl, "deploy", [key], `--to ${refusal.before ?? "REVISION"}`, "--in-parts"),
      ];
    case "halfStored":
      return [
        `the stage of ${name} does not have all its files, and no machine has got any`,
        "Unless its command still runs, run that command again with its folder, or remove the stage:",
        commandLine(ctl, "deploy", [key], "--abort"),
      ];
    case "halfWritten":
      return [
        `a deployment in parts has changed only some keys of ${name}, and must be finished first`,
        ...halfWrittenWays(ctl, key),
      ];
  }
}

function tooLargeAdvice(key: string | undefined): Advice {
  const limits = "--max-request-bytes of the servers, and of this command.";
  if (key !== undefined)
    return [
      `nothing was deployed: ${quoteText(key)} is too large for one request`,
      `Raise ${limits}`,
    ];
  return [
    "nothing was deployed: the list of the changed keys is too large for one request",
    `Deploy the subfolders one by one, or raise ${limits}`,
  ];
}

const hasFiles = ({ path, to }: Task): boolean => path !== undefined || to !== undefined;

function untriedWays(ctl: Ctl, { name, path }: Task, key?: string): string[] {
  const isFolder = name.endsWith("/");
  const source = isFolder || path === undefined || path === "-" ? "FILE" : shellWord(path);
  return [
    "To change a key on all machines at once, without trying the file:",
    `${commandLine(ctl, "put", [key ?? (isFolder ? `${name}KEY` : name)])} < ${source}`,
  ];
}

async function noStageAdvice(ctl: Ctl, read: Read, { name, isAbort }: Task): Promise<Advice> {
  const what = `no stage of ${quoteText(name)} is open`;
  const [other] = (await openStages(read, name).catch(() => undefined))?.stages ?? [];
  if (other !== undefined) {
    const [open, ...facts] = stageSentences(other);
    return [`${what}, but ${open}`, ...facts, ...waysOutOf(ctl, other)];
  }
  // `--abort` is what people try first when they regret a finished deployment.
  const prefix = name.endsWith("/") ? ["--prefix"] : [];
  const undoWays = [
    "To undo a finished deployment, find the revision of the earlier state. Deploy it in " +
      "batches, or roll all machines back at once:",
    commandLine(ctl, "history", [name], ...prefix),
    commandLine(ctl, "deploy", [name], "--to REVISION"),
    commandLine(ctl, "rollback", [name], ...prefix, "--to REVISION"),
  ];
  return [
    what,
    "If there was one, it was finished or undone, or a write of its keys has ended it.",
    "To see what the machines have:",
    commandLine(ctl, "rollout", [name]),
    ...(isAbort ? undoWays : []),
  ];
}

async function machinesAdvice(
  ctl: Ctl,
  read: Read,
  task: Task,
  { kind, machines }: Exclude<Extract<Refusal, { machines: unknown }>, { kind: "untried" }>,
): Promise<Advice> {
  const { name: key } = task;
  const names = namesOf(machines);
  switch (kind) {
    case "silent":
      return [
        `no sign of life from ${names}`,
        "Such a machine may be paused, cut off or gone. Or its agent cannot log in: with " +
          'authentication on, it needs "user" and "password-file" under "cluster" in its file, ' +
          "or a client certificate. Look at the agent's log.",
        "Bring it back, or leave it out. It then gets the file when the key changes:",
        skipLine(ctl, task, machines),
      ];
    case "sameName":
      return [
        `several agents report on one file under each of these names: ${names}`,
        'They would all get an untried file at once. Give each agent its own "machine" in its ' +
          "file, or stop the second agent of a machine.",
      ];
    case "mayNotReadStage":
      return [
        `these machines may not read the stage: ${names}`,
        'An administrator can give the role of each machine "follow: [PREFIX]" in the file of ' +
          "quordctl apply, or grant:",
        ...grantsToFollow(selectionOf(key))
          .filter(({ access, prefix }) => access === "read" && prefix !== key)
          .map((grant) => grantLine(ctl, "ROLE", grant)),
        "Or leave them out. They then get the file when the key changes:",
        skipLine(ctl, task, machines),
      ];
    case "knowNoParts":
      return [
        `these machines are too old for a change in parts: ${names}`,
        "Upgrade quord on them. Or leave them out, if they may have old and new files together " +
          "while the keys change:",
        skipLine(ctl, task, machines),
      ];
    case "takeNoStages":
      return [
        `--machines names machines that take no stages of a changed key: ${names}`,
        TURN_STAGES_ON,
      ];
    case "unknown":
      return [
        `--machines names machines that do not report on ${quoteText(key)}: ${names}`,
        ...machineHints(machines, await reportingMachines(read, key).catch(() => [])),
        "If a name is right, check that its agent runs, and look at that agent's log.",
      ];
  }
}

/** The same deployment without these machines. */
function skipLine(ctl: Ctl, task: Task, left: readonly string[]): string {
  const { skip = [], machines: wanted } = task.request;
  const others = wanted?.filter((machine) => !left.includes(machine));
  // Without --machines, a trial would become a deployment to all.
  const machines = others?.length === 0 ? ["OTHER"] : others;
  const request = { ...task.request, machines, skip: [...skip, ...left] };
  return deployLine(ctl, { ...task, request });
}

/** The command for a task. It lacks `--yes`, so that it shows its plan and asks. */
function deployLine(ctl: Ctl, task: Task): string {
  const { name: key, path, to, request, isDryRun, keysOnly } = task;
  const { pace = {}, skip = [], machines, note, min } = request;
  const flags = [
    !hasFiles(task) && "--continue",
    to !== undefined && `--to ${shellWord(to.text)}`,
    request.prunes === true && to === undefined && "--prune",
    ...patternFlags("include", task.patterns.include),
    ...patternFlags("exclude", task.patterns.exclude),
    ...patternFlags("no-parse", task.patterns.noParse),
    request.inParts === true && "--in-parts",
    note !== undefined && `--note ${oneLine(shellWord(note))}`,
    min !== undefined && `--min ${min}`,
    pace.batch !== undefined && `--batch ${pace.batch}`,
    pace.holdMs !== undefined && `--hold ${formatDuration(pace.holdMs)}`,
    pace.waitMs !== undefined && `--wait ${formatDuration(pace.waitMs)}`,
    machines !== undefined && `--machines ${shellWord(machines.join())}`,
    skip.length > 0 && `--skip ${shellWord(skip.join())}`,
    keysOnly && ctl.given("keys-only") && "--keys-only",
    isDryRun && "--dry-run",
  ];
  const operands = path === undefined ? [key] : [key, path === "-" ? "FILE" : path];
  return commandLine(ctl, "deploy", operands, ...flags.filter((flag) => flag !== false));
}

function patternFlags(flag: string, patterns: readonly string[]): string[] {
  return patterns.length === 0 ? [] : [`--${flag} ${oneLine(shellWord(patterns.join()))}`];
}

/** A warning about names in `--skip` that may be mistyped. Rejects as `read` does. */
export async function skipWarning(
  read: Read,
  { name: key, request }: Task,
): Promise<Advice | undefined> {
  if (!request.skip?.length) return undefined;
  const known = await reportingMachines(read, key);
  const unknown = request.skip.filter((machine) => !known.includes(machine));
  if (unknown.length === 0) return undefined;
  const what = `--skip names machines that do not report on ${quoteText(key)}`;
  return [`${what}: ${namesOf(unknown)}`, ...machineHints(unknown, known)];
}

async function reportingMachines(read: Read, key: string): Promise<string[]> {
  const { rows } = await readRows(read, key, selectionOf(key));
  return [...new Set(rows.map(({ machine }) => machine))];
}

function machineHints(unknown: readonly string[], known: readonly string[]): string[] {
  const words = unknown.flatMap((machine) => machine.split(/[\s;]+/)).filter((word) => word !== "");
  if (words.length > 0 && words.every((word) => known.includes(word))) {
    return [`Separate the names by commas, without spaces: ${oneLine(shellWord(words.join()))}`];
  }
  const near = unknown.slice(0, SUGGESTIONS_MAX).flatMap((machine) => similarNames(machine, known));
  if (near.length > 0) return [`Similar names that report: ${namesOf([...new Set(near)])}`];
  return known.length > 0 ? [`These report: ${namesOf(known)}`] : [];
}

async function keyHints(ctl: Ctl, read: Read, task: Task): Promise<string[]> {
  const { name: key } = task;
  const followed = await followedKeys(read).catch((): string[] => []);
  if (followed.includes(key)) return [];
  const sameFile = followed.filter((other) => posix.basename(other) === posix.basename(key));
  const [near] = key.endsWith("/") ? [] : [...similarNames(key, followed), ...sameFile];
  if (near !== undefined) {
    const question = `Did you mean ${quoteText(near)}? Machines report on that key:`;
    return [question, deployLine(ctl, { ...task, name: near }), TURN_REPORTS_ON];
  }
  const keys = namesOf(followed.map(quoteText), SUGGESTIONS_MAX);
  return [...(keys === "" ? [] : [`Machines report on ${keys}.`]), TURN_REPORTS_ON];
}

/** `nearestNames` is made for flags, and expects names in lower case and without underscores. */
function similarNames(typed: string, names: readonly string[]): string[] {
  const byPlainName = Map.groupBy(names, (name) => name.toLowerCase().replaceAll("_", "-"));
  return nearestNames(typed, byPlainName.keys()).flatMap((plain) => byPlainName.get(plain)!);
}
