/**
 * Finds out from a copy of the followed keys whether a deployment in parts has changed only some of
 * them. `deploys/parts.ts` states the rule.
 */
import { isProgressRecord, progressRecordOf } from "../../common/base/index.ts";
import type { Further, PrefixCopy, Selection } from "../recipes/index.ts";
import { stageOf } from "./overlay.ts";
import { idOf } from "./rows.ts";
import { changesIn, foldersAround, recordKeyOf, subjectOfKey } from "./stage.ts";

/**
 * What a reader of these keys must follow besides. A prefix has its progress records within it, and
 * one single key cannot be a mix. Each further single key needs the progress record of its folder.
 * A user who may read only single keys may still be allowed to read the records of stages.
 */
export function progressSelections(followed: readonly Selection[]): Further[] {
  const keys = singleKeysOf(followed);
  const all = [...keys.map(progressRecordOf), ...keys.flatMap(foldersAround).map(recordKeyOf)];
  return Array.from(new Set(all), (prefix) => ({ prefix, isExact: true, isOptional: true }));
}

/** The folders in which the followed keys may be a mix. The copy must have `progressSelections`. */
export function halfWrittenFolders(copy: PrefixCopy, followed: readonly Selection[]): string[] {
  const keys = singleKeysOf(followed);
  const records = [...new Set(keys.map(progressRecordOf))].map(exactly);
  const seen = [...followed.filter(({ isExact }) => !isExact), ...records]
    .flatMap((one) => copy.under(one))
    .filter(({ name }) => isProgressRecord(name))
    .map(({ name }) => subjectOfKey(name));
  // A stage says `confirmed` before its first part, and until after its last one.
  const unseen = keys.filter((key) => copy.hasGivenUp(exactly(progressRecordOf(key))));
  const confirmed = [...new Set(unseen.flatMap(foldersAround))].filter((folder) => {
    const [record] = copy.under(exactly(recordKeyOf(folder)));
    const stage = record && stageOf(record);
    return stage?.parts?.kind === "confirmed" && changesIn(stage, followed).length > 0;
  });
  return [...seen, ...confirmed];
}

function singleKeysOf(followed: readonly Selection[]): string[] {
  if (new Set(followed.map(idOf)).size < 2) return [];
  return followed.filter((it) => it.isExact && it.prefix.includes("/")).map((it) => it.prefix);
}

const exactly = (key: string): Selection => ({ prefix: key, isExact: true });
