/** What `deploy` shows before it asks. */
import {
  anyTextToBytes,
  counted,
  formatDuration,
  quoteText,
  readableKey,
} from "../../../common/base/index.ts";
import type { Advice } from "../../../common/command-line/index.ts";
import type { Plan } from "../../../client/deploys/index.ts";
import { kindOf } from "../../../client/history/index.ts";
import type { StagedFile } from "../../../client/rollouts/index.ts";
import { changeView, valueDiff } from "../../changes/index.ts";
import type { AnswerView } from "../printers/view.ts";
import { type FileChange, fileChangesOf, fileKeysOf, modeLines } from "./file-changes.ts";
import { namesOf, problemLines } from "./messages.ts";
import { changeOf } from "./stage-view.ts";
import type { Task } from "./task.ts";

/** Of more batches, the list shows the first ones and the last. */
const BATCHES_SHOWN_MAX = 8;

export const TURN_STAGES_ON =
  'To take stages, a machine needs "stages: true" in the agent\'s entry of these keys.';

/** The differences between the keys and the files. */
export function filesView(task: Task, files: readonly StagedFile[], hex: boolean): AnswerView {
  const { name, keysOnly } = task;
  const already = name.endsWith("/") ? "has these files already" : "has this file already";
  return {
    simple: (page) => {
      if (files.length === 0) page.line(`${quoteText(name)} ${already}.`);
      for (const change of fileChangesOf(files)) {
        const { key, content } = change;
        const isMarker = key.endsWith("/") && (content?.staged ?? content?.present)?.length === 0;
        if (content === undefined) page.line(`changed ${readableKey(anyTextToBytes(key))}`);
        else changeView(changeOf(content), { hex, keysOnly: keysOnly || isMarker }).simple(page);
        for (const line of modeLines(change)) page.line(`  ${line}`);
      }
    },
  };
}

export function filesJson(
  { keysOnly }: Task,
  files: readonly StagedFile[],
  hex: boolean,
): object[] {
  const diffOf = ({ content }: FileChange): string[] =>
    content ? valueDiff(changeOf(content), hex) : [];
  return fileChangesOf(files).map((change) => ({
    key: change.key,
    change: change.content ? kindOf(changeOf(change.content)) : "changed",
    executable: change.isExecutable,
    diff: keysOnly ? undefined : diffOf(change),
  }));
}

export function planView(task: Task, plan: Plan, hex: boolean): AnswerView {
  return {
    simple: (page) => {
      filesView(task, plan.files, hex).simple(page);
      if (!plan.isUnchanged) for (const line of ["", ...planLines(plan)]) page.line(line);
    },
  };
}

export function planJson(task: Task, plan: Plan, hex: boolean): object {
  const { stage, files, batches, unstaged, unfollowed, failed } = plan;
  const only = task.name.endsWith("/") ? undefined : files[0];
  return {
    key: task.name,
    base: only && stage.changes[0]!.base,
    changes: filesJson(task, files, hex),
    note: stage.note,
    unchanged: plan.isUnchanged,
    trial: plan.isTrial,
    machines: plan.reporting,
    staged: plan.named,
    batches,
    skipped: stage.skipped,
    unstaged,
    unfollowed: fileKeysOf(unfollowed),
    failed,
    pace: stage.pace,
    diff: only && !task.keysOnly ? valueDiff(changeOf(only), hex) : undefined,
  };
}

function planLines(plan: Plan): string[] {
  const { named, batches, unstaged, unfollowed, failed, isTrial } = plan;
  const { skipped, pace } = plan.stage;
  const [hold, wait] = [pace.holdMs, pace.waitMs].map((ms) => formatDuration(ms));
  const lines: string[] = [];
  if (named.length > 0) lines.push(`Staged already: ${namesOf(named)}`);
  lines.push(...batchLines(batches));
  if (batches.length > 0) {
    lines.push(`Each batch must become current within ${wait}, and stay healthy for ${hold}.`);
  }
  if (failed.length > 0) {
    lines.push("These come first, because the present file has failed there:");
    lines.push(...problemLines(failed).map((line) => `  ${line}`));
  }
  if (isTrial) return [...lines, "This is a trial: no key changes."];
  if (unfollowed.length > 0) lines.push(`Tried by no machine: ${namesOf(fileKeysOf(unfollowed))}`);
  if (skipped.length > 0) lines.push(`Skipped, until the keys change: ${namesOf(skipped)}`);
  if (unstaged.length > 0) {
    lines.push(`Together when the keys change, as they take no stages: ${namesOf(unstaged)}`);
  }
  return lines;
}

function batchLines(batches: Plan["batches"]): string[] {
  const lines = batches.map((batch, at) => `Batch ${at + 1}: ${namesOf(batch)}`);
  const hidden = lines.length - BATCHES_SHOWN_MAX;
  if (hidden <= 1) return lines;
  return lines.toSpliced(BATCHES_SHOWN_MAX - 1, hidden, `(${hidden} more batches)`);
}

/** What to say if `--continue` can only take the machines back. */
export function failedTrialAdvice({ stagedFailures }: Plan): Advice | undefined {
  if (stagedFailures.length === 0) return undefined;
  const what = "the staged file has failed, so this command takes all machines back";
  return [what, ...problemLines(stagedFailures), "To go on without a machine, name it in --skip."];
}

export function questionOf(plan: Plan): string {
  const { batches, isTrial, named } = plan;
  const machines = counted(named.length + batches.flat().length, "machine");
  if (plan.stagedFailures.length > 0) return "Take the machines back to the keys?";
  if (isTrial) return `Stage the change on ${machines}?`;
  if (batches.length === 0) return `Change ${counted(fileChangesOf(plan.files).length, "key")}?`;
  return `Deploy to ${machines}, in ${counted(batches.length, "batch", "batches")}?`;
}
