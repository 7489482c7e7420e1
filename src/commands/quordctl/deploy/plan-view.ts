/** What `deploy` shows before it asks. */
import { formatDuration, quoteText } from "../../../common/base/index.ts";
import type { Advice } from "../../../common/command-line/index.ts";
import type { Plan } from "../../../client/deploys/index.ts";
import type { KeyChange } from "../../../client/history/index.ts";
import { changeView, valueDiff } from "../../changes/index.ts";
import type { AnswerView } from "../printers/view.ts";
import { counted, namesOf, problemLines } from "./messages.ts";
import type { Task } from "./task.ts";

/** Of more batches, the list shows the first ones and the last. */
const BATCHES_SHOWN_MAX = 8;

export const TURN_STAGES_ON =
  'To take stages, a machine needs an agent of quord 1.4 or later, with "stages: true" in the ' +
  "entry of this key.";

const changeOf = ({ present, file }: Plan): KeyChange => ({
  before: present,
  after: { ...present, value: file, modRevision: 0, lease: 0n },
});

export function planView({ key, keysOnly }: Task, plan: Plan, hex: boolean): AnswerView {
  return {
    simple: (page) => {
      if (plan.isUnchanged) return void page.line(`${quoteText(key)} has this file already.`);
      changeView(changeOf(plan), { hex, keysOnly }).simple(page);
      for (const line of ["", ...planLines(plan)]) page.line(line);
    },
  };
}

export function planJson({ key, keysOnly }: Task, plan: Plan, hex: boolean): object {
  const { stage, batches, unstaged, failed } = plan;
  return {
    key,
    base: stage.base,
    sha256: stage.sha256,
    unchanged: plan.isUnchanged,
    trial: plan.isTrial,
    machines: plan.reporting,
    staged: plan.named,
    batches,
    skipped: stage.skipped,
    unstaged,
    failed,
    pace: stage.pace,
    diff: keysOnly || plan.isUnchanged ? undefined : valueDiff(changeOf(plan), hex),
  };
}

function planLines(plan: Plan): string[] {
  const { named, batches, unstaged, failed, isTrial } = plan;
  const { skipped, pace } = plan.stage;
  const [hold, wait] = [pace.holdMs, pace.waitMs].map((ms) => formatDuration(ms));
  const lines: string[] = [];
  if (named.length > 0) lines.push(`Staged already: ${namesOf(named)}`);
  lines.push(...batchLines(batches));
  if (batches.length > 0) {
    lines.push(`Each batch must become current within ${wait}, and stay so for ${hold}.`);
  }
  if (failed.length > 0) {
    lines.push("These come first, because the present file has failed there:");
    lines.push(...problemLines(failed).map((line) => `  ${line}`));
  }
  if (isTrial) return [...lines, "This is a trial: the key does not change."];
  if (skipped.length > 0) lines.push(`Skipped, until the key changes: ${namesOf(skipped)}`);
  if (unstaged.length > 0) {
    lines.push(`Together when the key changes, as they take no stages: ${namesOf(unstaged)}`);
  }
  return lines;
}

function batchLines(batches: Plan["batches"]): string[] {
  const lines = batches.map((batch, at) => `Batch ${at + 1}: ${namesOf(batch)}`);
  const hidden = lines.length - BATCHES_SHOWN_MAX;
  if (hidden <= 1) return lines;
  return lines.toSpliced(BATCHES_SHOWN_MAX - 1, hidden, `(${hidden} more batches)`);
}

const isUntried = ({ named, batches }: Plan): boolean => named.length + batches.length === 0;

/** A warning if the file would reach all machines at once. */
export function untriedWarning(plan: Plan): Advice | undefined {
  if (plan.isUnchanged || !isUntried(plan)) return undefined;
  const isAllSkipped = plan.unstaged.length === 0;
  return [
    "NO MACHINE TRIES THIS FILE FIRST: all get it at once, and none goes back by itself",
    isAllSkipped ? "All machines are skipped. Take one out of --skip." : TURN_STAGES_ON,
  ];
}

/** What to say if `--continue` can only take the machines back. */
export function failedTrialAdvice({ stagedFailures }: Plan): Advice | undefined {
  if (stagedFailures.length === 0) return undefined;
  const what = "the staged file has failed, so --continue takes all machines back";
  return [what, ...problemLines(stagedFailures), "To go on without a machine, name it in --skip."];
}

export function questionOf(plan: Plan): string {
  const { batches, isTrial, reporting, named } = plan;
  if (plan.stagedFailures.length > 0) return "Take the machines back to the key's file?";
  if (isTrial) return `Stage the file on ${counted(named.length + batches.flat().length)}?`;
  if (isUntried(plan)) return "Give the file to all machines at once?";
  if (batches.length === 0) return "Change the key?";
  return `Deploy to ${counted(reporting)}, in ${counted(batches.length, "batch", "batches")}?`;
}
