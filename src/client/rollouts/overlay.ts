/**
 * Lays the stages that name a machine over the keys that it follows. `stage.ts` states the rule.
 * Nothing here reads from the cluster: the caller has a copy of the keys and of their
 * `recordSelections`, all at one revision, and adds the `valueSelections` to it.
 */
import { anyTextToBytes, bytesToKey, isFileRecord, quoteText } from "../../common/base/index.ts";
import type { CopiedPair, Selection } from "../recipes/index.ts";
import {
  type Assignment,
  changesIn,
  decodeStage,
  isIntact,
  recordSelections,
  type Stage,
  type StagedChange,
  stageNameOf,
  valueKeyOf,
  valuesOf,
} from "./stage.ts";

/** The pairs of a selection, in no order; none if they could not be read. */
export type Under = (selection: Selection) => CopiedPair[];

/** What a stage asks of one file. */
export interface Demand {
  readonly assignment: Assignment;
  readonly holdMs: number;
  /** For a return: whether one of the file's changed keys did not exist before the stage. */
  readonly addsKeys?: boolean | undefined;
  /** See `Stage.ask`. */
  readonly ask?: string | undefined;
  /** Why the staged values are unusable. No file may then be made of the overlay. */
  readonly problem?: string | undefined;
}

export interface Overlay {
  /** The keys as this machine should use them. The selection must be among the followed ones. */
  readonly under: Under;
  /**
   * Undefined if no stage asks anything of a file with these selections. Of several stages, the
   * oldest one that the machine uses counts.
   */
  demandOn(selections: readonly Selection[]): Demand | undefined;
  /** The names of the stages whose values are laid over the keys. */
  readonly stagedNames: readonly string[];
  /** The names of the stages that take the machine back, and have written no part. */
  readonly returningNames: readonly string[];
}

/** A stage that asks something of the machine, with the changes that the machine follows. */
interface Assigned {
  readonly stage: Stage;
  readonly kind: Assignment["kind"];
  readonly changes: readonly StagedChange[];
}

/** The staged values that the machine needs. Machines that no stage names must not read any. */
export function valueSelections(
  under: Under,
  followed: readonly Selection[],
  machine: string,
): Selection[] {
  const used = assignedTo(under, followed, machine).filter(({ kind }) => kind === "staged");
  const all = used.flatMap((one) => valuesNeeded(one, followed));
  return [...new Map(all.map((one) => [`${one.isExact === true} ${one.prefix}`, one])).values()];
}

/** `followed` must have the selections of all files that may only change together. */
export function overlayOf(under: Under, followed: readonly Selection[], machine: string): Overlay {
  const assigned = assignedTo(under, followed, machine);
  const used = assigned.filter(({ kind }) => kind === "staged");
  /** Undefined stands for a delete. */
  const laid = new Map<string, CopiedPair | undefined>();
  let problem: string | undefined;
  for (const one of used) {
    const values = byName(valuesNeeded(one, followed).flatMap(under));
    for (const { key, isDelete } of one.changes) {
      const valueKey = valueKeyOf(one.stage, key);
      const value = isDelete ? undefined : values.get(valueKey);
      if (!isDelete) problem ??= problemOf(one.stage, valueKey, value);
      laid.set(key, value && { ...value, key: bytesToKey(anyTextToBytes(key)), name: key });
    }
  }
  return {
    stagedNames: used.map(({ stage }) => stage.name),
    returningNames: assigned
      .filter(({ stage, kind }) => kind === "returned" && stage.parts?.kind !== "confirmed")
      .map(({ stage }) => stage.name),
    under(selection) {
      const kept = under(selection).filter(({ name }) => !laid.has(name));
      const keys = new Set(used.flatMap((one) => changesIn(one, [selection])).map((it) => it.key));
      return [...kept, ...[...keys].flatMap((key) => laid.get(key) ?? [])];
    },
    demandOn(selections) {
      const found = [...used, ...assigned].find((one) => changesIn(one, selections).length > 0);
      if (found === undefined) return undefined;
      const { stage, kind } = found;
      const demand = { assignment: { stage: stage.id, kind }, holdMs: stage.pace.holdMs };
      if (kind === "staged") return { ...demand, ask: stage.ask, problem };
      const addsKeys = changesIn(found, selections).some(isNewKey);
      return { ...demand, addsKeys };
    },
  };
}

const isNewKey = ({ key, base }: StagedChange): boolean => base === 0 && !isFileRecord(key);

/** The oldest stage comes first. */
function assignedTo(under: Under, followed: readonly Selection[], machine: string): Assigned[] {
  const records = byName(recordSelections(followed).flatMap(under));
  if (records.size === 0) return [];
  const present = byName(followed.flatMap(under));
  const hasBase = ({ key, base }: StagedChange): boolean =>
    (present.get(key)?.modRevision ?? 0) === base;
  const assigned: Assigned[] = [];
  for (const stage of [...records.values()].flatMap((record) => stageOf(record) ?? [])) {
    const changes = changesIn(stage, followed);
    if (changes.length === 0) continue;
    if (stage.returned.includes(machine)) assigned.push({ stage, kind: "returned", changes });
    else if (stage.batches.some((batch) => batch.includes(machine)) && changes.every(hasBase))
      assigned.push({ stage, kind: "staged", changes });
  }
  return assigned.sort((a, b) => a.stage.valuesRevision - b.stage.valuesRevision);
}

/** A record with the names of a large fleet is needed for each file, and decoded once. */
const decoded = new WeakMap<CopiedPair, Stage | undefined>();

export function stageOf(record: CopiedPair): Stage | undefined {
  const name = stageNameOf(record.name);
  if (name !== undefined && !decoded.has(record))
    decoded.set(record, decodeStage(name, { ...record, value: anyTextToBytes(record.value) }));
  return decoded.get(record);
}

function valuesNeeded({ stage, changes }: Assigned, followed: readonly Selection[]): Selection[] {
  const puts = { changes: changes.filter(({ isDelete }) => !isDelete) };
  const changed = followed.filter((one) => changesIn(puts, [one]).length > 0);
  return changed.map((one) => valuesOf(stage, one));
}

function problemOf(stage: Stage, key: string, pair: CopiedPair | undefined): string | undefined {
  if (pair && isIntact(stage, pair.modRevision, () => anyTextToBytes(pair.value))) return undefined;
  const what = pair ? "differs from the file that was staged" : "does not exist";
  const wayOut = "end the stage with quordctl deploy --abort, and deploy again";
  return `the key ${quoteText(key)} ${what}; ${wayOut}`;
}

const byName = (pairs: readonly CopiedPair[]): Map<string, CopiedPair> =>
  new Map(pairs.map((pair) => [pair.name, pair]));
