/** An open stage, as `rollout` and `deploy --abort` show it. */
import { anyTextToBytes, counted, quoteText } from "../../../common/base/index.ts";
import type { Table } from "../../../common/command-line/index.ts";
import { api, decodeMessage } from "../../../wire/proto/index.ts";
import type { Problem } from "../../../client/deploys/index.ts";
import type { Read } from "../../../client/core/index.ts";
import type { KeyChange } from "../../../client/history/index.ts";
import {
  filesOfStage,
  type OpenStage,
  type Stage,
  type StagedFile,
} from "../../../client/rollouts/index.ts";
import type { Ctl } from "../ctl.ts";
import { readableTime } from "../printers/age.ts";
import { fileChangesOf, fileKeysOf, modeLines } from "./file-changes.ts";
import { halfWrittenWays, namesOf, oneLine, problemLines, stageWays } from "./messages.ts";

/** The list of machines should not scroll away. `deploy --continue --dry-run` shows all lines. */
const DIFF_LINES_MAX = 40;
const TAMPERED = "(somebody has changed or deleted the staged file)";

export interface ShownStage {
  readonly stage: Stage;
  readonly overtaken?: readonly string[] | undefined;
  readonly isHalfWritten?: boolean | undefined;
  /** The machines on which the staged values have failed, if that is known. */
  readonly failures?: readonly Problem[] | undefined;
  /** Undefined if the values are left out. */
  readonly diff?: readonly string[] | undefined;
}

/** The clocks of two machines may differ, so the age is at least 0. */
const ageOf = ({ openedAt }: Stage): string => readableTime(Math.max(0, Date.now() - openedAt));

const changedKeysOf = ({ changes }: Stage): string[] => fileKeysOf(changes.map(({ key }) => key));

const machinesOf = ({ batches }: Stage): string => namesOf(batches.flat()) || "no machine";

export function stageSentences(shown: ShownStage): [string, ...string[]] {
  const { stage, overtaken = [], failures = [] } = shown;
  const isFolder = stage.name.endsWith("/");
  const facts = [
    isFolder && `It changes: ${namesOf(changedKeysOf(stage))}`,
    stage.parts?.kind === "storing" && "It does not have all its files yet.",
    shown.isHalfWritten === true && "It has changed only some of its keys.",
    stage.note !== undefined && `Its note: ${oneLine(stage.note)}`,
    `${isFolder ? "Its files are" : "Its file is"} for: ${machinesOf(stage)}`,
    ...problemLines(failures).map((line) => `It has failed on ${line}`),
    overtaken.length > 0 && `It cannot be finished, as somebody has written: ${namesOf(overtaken)}`,
    stage.failure !== undefined && `It is being undone: ${oneLine(stage.failure)}`,
  ];
  const what = `a stage of ${quoteText(stage.name)} has been open for ${ageOf(stage)}`;
  return [what, ...facts.filter((fact) => fact !== false)];
}

export function waysOutOf(
  ctl: Ctl,
  { stage, overtaken = [], isHalfWritten }: ShownStage,
): string[] {
  if (isHalfWritten) return halfWrittenWays(ctl, stage.name);
  const isUndoing = stage.failure !== undefined || overtaken.length > 0;
  return stageWays(ctl, stage.name, { isUndoing });
}

export function stageLines(shown: ShownStage): string[] {
  const [what, ...facts] = stageSentences(shown);
  const title = what[0]!.toUpperCase() + what.slice(1);
  return [title, ...[...facts, ...(shown.diff ?? [])].map((line) => `  ${line}`)];
}

export function stagesTable(stages: readonly ShownStage[]): Table {
  const rows = stages.map(({ stage }) =>
    [stage.name, ageOf(stage), machinesOf(stage), stage.failure ?? ""].map(oneLine),
  );
  return { header: ["open stage", "age", "machines", "being undone"], rows };
}

export function stageJson({ stage, overtaken, isHalfWritten, failures, diff }: ShownStage): object {
  const { name, changes, note, openedAt, batches, failure } = stage;
  return {
    key: name,
    opened: new Date(openedAt).toISOString(),
    base: name.endsWith("/") ? undefined : changes[0]!.base,
    changes: changedKeysOf(stage),
    note,
    machines: batches.flat(),
    overtaken,
    halfWritten: isHalfWritten,
    failures,
    failure,
    diff,
  };
}

/** A staged put or delete, as the views of changes take it. */
export function changeOf({ key, present, staged }: StagedFile): KeyChange {
  const empty = decodeMessage(api.KeyValue, new Uint8Array(0));
  const pairOf = (value: Uint8Array | undefined): api.KeyValue | undefined =>
    value && { ...empty, key: anyTextToBytes(key), value };
  return { before: pairOf(present), after: pairOf(staged) };
}

/** The shortened differences between the keys and the staged files. Rejects as `read` does. */
export async function stageDiff(read: Read, open: OpenStage, hex: boolean): Promise<string[]> {
  // Most calls of `rollout` find no stage, and start faster without this code.
  const { valueDiff } = await import("../../changes/index.ts");
  const linesOf = (file: StagedFile): string[] => {
    if (file.staged === undefined && !file.isDelete) return [TAMPERED];
    return file.present || file.staged ? valueDiff(changeOf(file), hex) : [];
  };
  const lines = fileChangesOf(await filesOfStage(read, open)).flatMap((change) => {
    const title = open.stage.name.endsWith("/") ? [`${oneLine(change.key)}:`] : [];
    return title.concat(change.content ? linesOf(change.content) : [], modeLines(change));
  });
  const hidden = lines.length - DIFF_LINES_MAX;
  if (hidden <= 0) return lines;
  return [...lines.slice(0, DIFF_LINES_MAX), `(${counted(hidden, "more line")})`];
}
