/** Joins the change of a file record with that of its file, so that people see only files. */
import { executableFileOf } from "../../../common/base/index.ts";
import type { StagedFile } from "../../../client/rollouts/index.ts";

export interface FileChange {
  readonly key: string;
  /** Undefined if only the mode changes. */
  readonly content: StagedFile | undefined;
  /** The new state of the executable bit. Undefined if the bit stays, or the file is deleted. */
  readonly isExecutable: boolean | undefined;
}

export function fileChangesOf(changes: readonly StagedFile[]): FileChange[] {
  const byFile = Map.groupBy(changes, ({ key }) => executableFileOf(key) ?? key);
  return Array.from(byFile, ([key, both]) => {
    const content = both.find((it) => it.key === key);
    const record = both.find((it) => it.key !== key);
    const isExecutable = record && !content?.isDelete ? !record.isDelete : undefined;
    return { key, content, isExecutable };
  });
}

/** The keys of the files that these keys or records are about, each once. */
export function fileKeysOf(keys: readonly string[]): string[] {
  return [...new Set(keys.map((key) => executableFileOf(key) ?? key))];
}

export function modeLines({ isExecutable }: FileChange): string[] {
  if (isExecutable === undefined) return [];
  return [isExecutable ? "(becomes executable)" : "(stops being executable)"];
}
