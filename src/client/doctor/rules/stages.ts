/** An open stage is only a note while nothing fails, because a trial may last for days. */
import { counted, shortened } from "../../../common/base/index.ts";
import type { Examination } from "../examine.ts";
import type { ExaminedStage } from "../stages.ts";
import { type Finding, listOf, spanOf, type Unchecked } from "./finding.ts";

const NAMES_SHOWN = 8;
const TEXT_CHARS_MAX = 200;
/** Allows for a difference between the clocks of this machine and the cluster. */
const SLACK_MS = 60_000;
/** Only such a key stands in a command. Quotes would not help, because the text is wrapped. */
const PLAIN_WORD = /^(?!-)[\p{L}\p{N}_./:-]{1,200}$/u;

export function stages({ stages: found, nowMs }: Examination): Finding[] {
  return found?.open.map((one) => findingOf(one, nowMs)) ?? [];
}

export function uncheckedStages({ stages: found }: Examination): Unchecked[] {
  return found?.gap === undefined ? [] : [{ what: "Further stages", cause: found.gap }];
}

function findingOf(examined: ExaminedStage, nowMs: number): Finding {
  const { stage, overtaken, failed = [], writtenAtMs = nowMs } = examined;
  const key = stage.name;
  const word = PLAIN_WORD.test(key) ? key : "KEY";
  const [see, abort] = [`\`quordctl rollout ${word}\``, `\`quordctl deploy ${word} --abort\``];
  const seen = `${ageOf(nowMs - stage.openedAt)} ${machinesOf(examined)}${diffOf(examined)}`;
  if (stage.failure === undefined && failed.length + overtaken.length > 0) {
    const what = failed.length > 0 ? "has failed" : "cannot be finished";
    const cause =
      failed.length > 0
        ? `It has failed on ${some(failed)}.`
        : `Somebody has written ${some(overtaken)}.`;
    return {
      check: "stage",
      level: "warning",
      title: `The stage of ${cut(key)} ${what}`,
      detail: `${seen} ${cause}`,
      next: `See it with ${see}. Unless a deploy still runs, undo it with ${abort}.`,
    };
  }
  if (stage.failure === undefined) {
    const goOn = `\`quordctl deploy ${word} --continue\``;
    return {
      check: "stage",
      level: "note",
      title: `${cut(key)} has an open stage`,
      detail: seen,
      next: `See it with ${see}. Unless a deploy still runs, go on with ${goOn}, or undo it with ${abort}.`,
    };
  }
  // A command that undoes a stage writes the record after each wait for a batch, and may also wait
  // out an outage of the same length.
  const idleMs = nowMs - writtenAtMs;
  const isStuck = idleMs > 2 * stage.pace.waitMs + SLACK_MS;
  const idle = isStuck ? ` No command has worked on it for ${spanOf(idleMs)}.` : "";
  return {
    check: "stage",
    level: isStuck ? "warning" : "note",
    title: `The stage of ${cut(key)} is ${isStuck ? "stuck while " : ""}being undone`,
    detail: `${seen} The reason for undoing it: ${cut(stage.failure)}.${idle}`,
    next: `See it with ${see}. ${isStuck ? "Finish" : "If its command has stopped, finish"} with ${abort}.`,
  };
}

/** The age is negative if the clock of the command that opened the stage was ahead. */
function ageOf(ms: number): string {
  return `It was opened ${ms < 60_000 ? "less than a minute" : spanOf(ms)} ago.`;
}

function machinesOf({ stage }: ExaminedStage): string {
  const all = stage.batches.flat();
  if (all.length === 0) return "It names no machine.";
  const files = stage.changes.length === 1 ? "the staged file" : `${stage.changes.length} changes`;
  return `It gives ${files} to ${counted(all.length, "machine")}: ${some(all)}.`;
}

function some(all: readonly string[]): string {
  const shown = all.slice(0, NAMES_SHOWN).map(cut);
  if (all.length > shown.length) shown.push(`${all.length - shown.length} more`);
  return listOf(shown);
}

function diffOf({ stage, lines }: ExaminedStage): string {
  if (lines === undefined) return "";
  if (lines === "missing") return " The staged file was changed or deleted.";
  const isOne = stage.changes.length === 1;
  if (isOne && lines.added + lines.removed === 0) return " The file has the same lines as the key.";
  return ` The ${isOne ? "file" : "stage"} adds ${counted(lines.added, "line")} and removes ${counted(lines.removed, "line")}.`;
}

/** Backticks mark the doctor's own commands, so a stored text has none. */
function cut(text: string): string {
  return shortened(text, TEXT_CHARS_MAX).replaceAll("`", "'");
}
