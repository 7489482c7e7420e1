/** What `deploy` says at its end: after an outcome, or when it has stopped before one. */
import { counted, quoteText } from "../../../common/base/index.ts";
import type { Advice } from "../../../common/command-line/index.ts";
import type {
  Commit,
  DeployEvent,
  Outcome,
  Plan,
  Problem,
  StageEnded,
} from "../../../client/deploys/index.ts";
import { filesAmong } from "../../../client/rollouts/index.ts";
import type { Ctl } from "../ctl.ts";
import { undoLine } from "../rollback/undo-line.ts";
import {
  commandLine,
  halfWrittenWays,
  namesOf,
  problemLines,
  stageWays,
  wordsFor,
} from "./messages.ts";
import { notCurrent, rolloutJson } from "./rollout-view.ts";

export interface Ending {
  /** The fields of the last line of JSON. */
  readonly json: { readonly result: string; readonly [field: string]: unknown };
  /** Only a success has the exit status 0. */
  readonly isSuccess: boolean;
  readonly advice: Advice;
}

/** How far a command has come. `confirming` waits for a file that the key had before. */
export type Phase =
  | { readonly kind: "planning" | "staging" | "undoing" | "committing" | "confirming" }
  /** The values are stored, or the keys change, in parts. */
  | { readonly kind: "storing" | "writing" }
  | ({ readonly kind: "committed" } & Commit);

/** The phase that an event begins; undefined if the phase goes on. */
export function phaseAfter(event: DeployEvent): Phase | undefined {
  switch (event.kind) {
    case "batch":
      return { kind: "staging" };
    case "failed":
    case "overtaken":
      return { kind: "undoing" };
    case "storing":
    case "writing":
    case "committed":
      return event;
    default:
      return undefined;
  }
}

const NOTHING_BEFORE =
  "All staged keys were new. A machine that had no file before has none again, so its program " +
  "may not start.";

type Of<Kind> = Extract<Outcome, { kind: Kind }>;

/** An abort has no plan. */
export function endingOf(ctl: Ctl, key: string, outcome: Outcome, plan?: Plan): Ending {
  if (outcome.kind === "undone") return undoneEnding(ctl, key, outcome, plan);
  if (outcome.kind === "halted") return haltedEnding(ctl, key, outcome);
  if (outcome.kind === "abandoned") return abandonedEnding(ctl, key);
  if (outcome.kind === "committed") return committedEnding(ctl, key, outcome, plan!);
  const { machines } = outcome;
  const what = `The change is staged on ${namesOf(machines)}. ${wordsFor(key).keyHas} not changed.`;
  const advice: Advice = [what, ...stageWays(ctl, key)];
  return { json: { result: "staged", machines }, isSuccess: true, advice };
}

function committedEnding(ctl: Ctl, key: string, outcome: Of<"committed">, plan: Plan): Ending {
  const { revision, before, rollout } = outcome;
  const { isComplete: isSuccess, machines, rows } = rollout;
  const failures = rows
    .filter(({ state }) => state !== "current")
    .map(({ machine, reason }) => ({ machine, reason }));
  const result = isSuccess ? "deployed" : "incomplete";
  const json = { result, revision, before, failures, ...rolloutJson(rollout) };
  if (isSuccess) {
    const what = plan.isUnchanged ? "Nothing to do" : "Deployed";
    const current = `${counted(machines, "machine is", "machines are")} current`;
    return { json, isSuccess, advice: [`${what}: ${current}, at revision ${revision}.`] };
  }
  const problem =
    notCurrent(rollout) ?? `only ${machines} of ${counted(plan.reporting, "machine")} report`;
  const phase: Phase = plan.isUnchanged
    ? { kind: "confirming" }
    : { kind: "committed", revision, before };
  return { json, isSuccess, advice: [problem, ...stateLines(ctl, key, phase)] };
}

function undoneEnding(ctl: Ctl, key: string, outcome: Of<"undone">, plan?: Plan): Ending {
  const { failures, overtaken, notBack } = outcome;
  const isAbort = failures.length === 0 && overtaken === undefined;
  const json = { result: isAbort ? "aborted" : "undone", failures, overtaken, notBack };
  const { keyHas, itsFile } = wordsFor(key);
  const state = overtaken ? "This command has changed no key" : `${keyHas} not changed`;
  const isFirst = plan && hasOnlyNewFiles(plan);
  const earlier = isFirst ? "what they had before" : itsFile;
  const areBack = `${state}, and all machines are back on ${earlier}.`;
  if (isAbort && notBack.length === 0) {
    return { json, isSuccess: true, advice: [`Aborted. ${areBack}`] };
  }
  const [first, ...others] = problemLines(failures);
  const what = isAbort
    ? "the stage is removed, but not all machines are back"
    : overtaken
      ? `somebody has written ${namesOf(overtaken)} meanwhile`
      : `failed on ${first}`;
  const lines =
    notBack.length === 0
      ? [areBack, ...(overtaken ? [] : ["The log of a machine's agent has the details."])]
      : [
          `${state}. These machines did NOT come back to ${earlier}:`,
          ...problemLines(notBack),
          ...(isFirst ? [NOTHING_BEFORE] : failedAlikeLines(outcome, plan)),
          "Look at the logs of their agents. To see whether they recover:",
          commandLine(ctl, "rollout", [key]),
        ];
  return { json, isSuccess: false, advice: [what, ...others, ...lines] };
}

/** A new record of an existing file, such as that it is executable, makes no new file. */
function hasOnlyNewFiles({ files }: Plan): boolean {
  const added = new Set(files.filter(({ present }) => !present).map(({ key }) => key));
  return filesAmong(files.map(({ key }) => key)).every((key) => added.has(key));
}

function abandonedEnding(ctl: Ctl, key: string): Ending {
  const advice: Advice = [
    "the stage is removed, but the keys are a mix of two versions",
    "The agents keep their files until you deploy a whole version:",
    commandLine(ctl, "deploy", [key, "FOLDER"], "--prune", "--in-parts"),
  ];
  return { json: { result: "abandoned" }, isSuccess: false, advice };
}

function haltedEnding(ctl: Ctl, key: string, { failures, broken, staged }: Of<"halted">): Ending {
  const advice: Advice = [
    "going back has stopped, because a machine that was healthy has not come back",
    ...problemLines(broken),
    ...problemLines(failures).map((line) => `Before that, the change had failed on ${line}`),
    `${wordsFor(key).keyHas} not changed, and the stage stays open.`,
    ...(staged.length > 0 ? [`These keep the staged files: ${namesOf(staged)}`] : []),
    "The old files may no longer work. To go forward again, with --skip for a machine that fails " +
      "for a reason of its own:",
    commandLine(ctl, "deploy", [key], "--continue"),
    "To go on back, after a repair or with --force:",
    commandLine(ctl, "deploy", [key], "--abort"),
  ];
  return { json: { result: "halted", failures, broken, staged }, isSuccess: false, advice };
}

/** A machine that fails alike with both files may have a wrong check, and not a wrong file. */
function failedAlikeLines({ failures, notBack }: Of<"undone">, plan?: Plan): string[] {
  const alikeIn = (others: readonly Problem[]): string => {
    const reasons = new Map(others.map(({ machine, reason }) => [machine, reason]));
    const same = failures.filter(({ machine, reason }) => reasons.get(machine) === reason);
    return namesOf(same.map(({ machine }) => machine));
  };
  const [before, after] = [alikeIn(plan?.failed ?? []), alikeIn(notBack)];
  if (before === "" && after === "") return [];
  // A check that was still waiting for its first pass is not among the failures of the plan.
  const finding =
    before !== ""
      ? `The key's file had failed in the same way on ${before}, so the new file may not be ` +
        "the cause."
      : `The key's file now fails in the same way on ${after}: either the program has not ` +
        "recovered, or the agent's file is wrong.";
  return [
    `${finding} Check that the program runs, and that the failing command or address in the ` +
      "agent's file is right. After a change, send the agent SIGHUP.",
  ];
}

/** What has changed when a command stops in this phase, and how to go on. */
export function stateLines(ctl: Ctl, key: string, phase: Phase): [string, ...string[]] {
  const rollout = ["To see what the machines have:", commandLine(ctl, "rollout", [key])];
  const { keyHas, file } = wordsFor(key);
  switch (phase.kind) {
    case "planning":
      return ["This command has changed nothing."];
    case "confirming":
      return [
        `${keyHas} had the ${file} before, and this command has changed nothing.`,
        ...rollout,
      ];
    case "staging":
    case "undoing":
      return [
        "The stage stays as it is, and so do the machines.",
        ...stageWays(ctl, key, { isUndoing: phase.kind === "undoing" }),
      ];
    case "committing":
      return [
        "The change was sent, and may have been applied.",
        ...rollout,
        "If the stage is still open:",
        ...stageWays(ctl, key).slice(1),
      ];
    case "storing":
      return [
        "No key and no machine has changed. Run this command again, or remove the stage:",
        commandLine(ctl, "deploy", [key], "--abort"),
      ];
    case "writing":
      return ["Only some of the keys may have changed.", ...halfWrittenWays(ctl, key)];
    case "committed":
      return [
        `${key.endsWith("/") ? "The keys HAVE" : "The key HAS"} changed, at revision ${phase.revision}.`,
        ...rollout,
        ...waysBack(ctl, key, phase),
      ];
  }
}

/** A rollback in parts would give the machines a mix, so a change in parts has only one way back. */
function waysBack(ctl: Ctl, key: string, { revision, before }: Commit): string[] {
  const { file } = wordsFor(key);
  if (before !== undefined) {
    const line = commandLine(ctl, "deploy", [key], `--to ${before}`, "--in-parts");
    return [`To give the machines the previous ${file}:`, line];
  }
  return [
    `To give the machines the previous ${file} in batches, or at once:`,
    commandLine(ctl, "deploy", [key], `--to ${revision - 1}`),
    `$ ${undoLine(ctl, [key], { prefix: key.endsWith("/"), "from-key": false }, revision)}`,
  ];
}

/** After a delete, there is no stage left by which machines could confirm that they are back. */
export function deletedAdvice(ctl: Ctl, key: string): Advice {
  return [
    `the key ${quoteText(key)} does not exist, so no stage of it is open`,
    "If it was deleted, each machine has the file that it had before the stage, or will get it back.",
    "To give all machines the same file, at once:",
    `${commandLine(ctl, "put", [key])} < FILE`,
    "To see the key's earlier files:",
    commandLine(ctl, "history", [key]),
  ];
}

export function endedAdvice(ctl: Ctl, key: string, { changed }: StageEnded, phase: Phase): Advice {
  const name = quoteText(key);
  const rollout = commandLine(ctl, "rollout", [key]);
  if (changed === "part") {
    return [
      `only some keys of ${name} have changed, and this command has stopped`,
      "Somebody else has written one of them, or the cluster was restored. The plan of --continue " +
        "shows what it would overwrite.",
      ...halfWrittenWays(ctl, key),
    ];
  }
  if (changed === "stage") {
    return [
      `the stage of ${name} was changed meanwhile, so this command has stopped`,
      "Another command has opened it, taken it over or ended it, or the cluster was restored.",
      "To see the stage and the machines:",
      rollout,
    ];
  }
  const hadStage = ["staging", "undoing", "committing", "writing"].includes(phase.kind);
  return [
    hadStage
      ? `a write of ${name} has ended the stage`
      : `a write has changed ${name} while this command waited for the machines`,
    "All machines now use the keys as they are. To see who has written, and what the machines have:",
    commandLine(ctl, "history", [key], ...(key.endsWith("/") ? ["--prefix"] : []), "--keys-only"),
    rollout,
  ];
}
