/** The steps of the transactions that open and end a stage. `commitSteps` nests them as needed. */
import { anyTextToBytes, progressRecordOf, textToBytes } from "../../common/base/index.ts";
import { api, type Init } from "../../wire/proto/index.ts";
import { type commitSteps, rangeOfSelection, type Selection } from "../recipes/index.ts";
import {
  encodeNote,
  encodeStage,
  noteKeyOf,
  recordKeyOf,
  scopeOf,
  type Stage,
  type GuardedFile,
  valueKeyOf,
  valuesOf,
} from "../rollouts/index.ts";
import type { Subject } from "./subject.ts";

const { MOD, VALUE } = api.COMPARE_TARGET;
const { EQUAL, LESS } = api.COMPARE_RESULT;

export type Step = Parameters<typeof commitSteps>[1][number];
type Operation = Init<api.RequestOp>;
type Content = Pick<Subject, "stage" | "files">;

/**
 * Stores the values and the first record. This takes more bytes than `closingSteps`, because it has
 * each key and the note as well, and the values under longer keys. So if a server accepts a stage,
 * it will not refuse the end for its size.
 */
export function openingSteps({ stage, files }: Content): Step[] {
  return [...sameBases(stage.changes), ...valuePartSteps(stage, files), putRecord(stage)];
}

/** Stores the values of these files. */
export function valuePartSteps(stage: Stage, files: readonly GuardedFile[]): Step[] {
  return files.flatMap(({ key, staged }) => (staged ? put(valueKeyOf(stage, key), staged) : []));
}

/** Changes the keys, stores the note, and removes the stage. */
export function closingSteps({ stage, files }: Content): Step[] {
  const changes = [...files.map(changeKey), ...putNote(stage)];
  return [...sameBases(stage.changes), ...changes, removeValues(stage), removeRecord(stage)];
}

/**
 * Changes these keys, and puts the progress records of their folders with the value `before`. Each
 * part stores the note, because a note belongs to the changes of its own revision.
 */
export function keyPartSteps(stage: Stage, part: readonly GuardedFile[], before: number): Step[] {
  const records = new Set(part.map(({ key }) => progressRecordOf(key)));
  const progress = Array.from(records, (key) => put(key, textToBytes(`${before}`)));
  return [...sameBases(part), ...progress, ...part.map(changeKey), ...putNote(stage)];
}

/** The key that tells which part was written last. It lies among the values, and goes with them. */
export const tokenKeyOf = (stage: Stage): string =>
  valueKeyOf(stage, `${stage.name}/.quord-part-1/`);

export const putToken = (stage: Stage, token: Uint8Array): Operation =>
  put(tokenKeyOf(stage), token);

/** The same step, but without a value that a policy could refuse. */
export function withoutValue(step: Step): Step {
  if (!("requestPut" in step)) return step;
  return { requestPut: { key: step.requestPut!.key!, ignoreValue: true } };
}

/**
 * Removes the values of a stage that writes of its keys have ended. If a stage of an overlapping
 * name has stored its own since, they all stay.
 */
export function removeEndedValues(stage: Stage): Operation {
  if (stage.sha256 !== undefined) return removeValues(stage);
  const compare = [noPutsAfter(valuesOf(stage, scopeOf(stage)), stage.valuesRevision)];
  return { requestTxn: { compare, success: [removeValues(stage)] } };
}

/** Removes the staged value of a key, unless somebody has written it since all values were stored. */
export function removeValue(stage: Stage, key: string): Operation {
  const value = exactly(valueKeyOf(stage, key));
  if (stage.parts?.kind === "storing") return remove(value);
  const compare = [noPutsAfter(value, stage.valuesRevision)];
  return { requestTxn: { compare, success: [remove(value)] } };
}

export const removeKey = (key: string): Operation => remove(exactly(key));
export const removeValues = (stage: Stage): Operation => remove(valuesOf(stage, scopeOf(stage)));
export const removeRecord = ({ name }: Stage): Operation => removeKey(recordKeyOf(name));
export const putRecord = (stage: Stage): Operation =>
  put(recordKeyOf(stage.name), encodeStage(stage));

export function noPutsAfter(selection: Selection, revision: number): Init<api.Compare> {
  return { ...rangeOfSelection(selection), target: MOD, result: LESS, modRevision: revision + 1 };
}

/** The `modRevision` of a key that does not exist is 0. */
export function hasRevision(
  key: string,
  modRevision: number,
): Init<api.Compare> & { readonly key: Uint8Array } {
  return { key: anyTextToBytes(key), target: MOD, result: EQUAL, modRevision };
}

export function hasValue(key: string, value: Uint8Array): Init<api.Compare> {
  return { key: anyTextToBytes(key), target: VALUE, result: EQUAL, value };
}

const sameBases = (changes: Stage["changes"]): Step[] =>
  changes.map(({ key, base }) => hasRevision(key, base));

const changeKey = ({ key, staged }: GuardedFile): Operation =>
  staged ? put(key, staged) : removeKey(key);

const putNote = ({ name, note }: Stage): Operation[] =>
  note === undefined ? [] : [put(noteKeyOf(name), encodeNote(note))];

const exactly = (key: string): Selection => ({ prefix: key, isExact: true });

const put = (key: string, value: Uint8Array): Operation => ({
  requestPut: { key: anyTextToBytes(key), value },
});

const remove = (selection: Selection): Operation => ({
  requestDeleteRange: rangeOfSelection(selection),
});
