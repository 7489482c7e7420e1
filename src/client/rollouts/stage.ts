/**
 * A stage holds the next puts and deletes of a key or a folder while some machines try them. One
 * rule decides everything, and `overlay.ts` applies it:
 *
 *   A machine uses the staged values exactly if the stage names the machine, and each changed key
 *   that the machine follows still has its base revision. Otherwise the machine uses the keys.
 *
 * So a stage needs no lease and no timer. Its record changes with each batch, and all machines
 * watch it. The record has no value and no hash of one. The values are written once, under another
 * prefix, and only the named machines read them. `deploys/parts.ts` has the rule for a change that
 * does not fit into one transaction.
 */
import { createHash } from "node:crypto";
import { deflateSync, inflateSync } from "node:zlib";
import { bytesToText, isFileRecord, textToBytes } from "../../common/base/index.ts";
import { covers, type Selection } from "../recipes/index.ts";

export const STAGES_PREFIX = "rollout-stages/";
export const VALUES_PREFIX = "rollout-values/";
/** Of the unpacked changes in a record of version 3. A record with more counts as none. */
const CHANGES_BYTES_MAX = 64 * 2 ** 20;

/** How fast a change goes to the machines. */
export interface Pace {
  /** The size of each batch after the first: a number of machines, or a share such as `25%`. */
  readonly batch: string;
  /** How long each machine must be healthy with the staged values, without a break. */
  readonly holdMs: number;
  /** How much longer than the hold a batch may take. */
  readonly waitMs: number;
}

/** A put or a delete. */
export interface StagedChange {
  readonly key: string;
  /** The key's `modRevision` when the stage was opened; 0 if the key did not exist. */
  readonly base: number;
  readonly isDelete: boolean;
}

/** How far a stage has come whose change takes several transactions. */
export type Parts =
  /** Some values may be missing, and no machine is named. */
  | { readonly kind: "storing" }
  /** All values are stored, and the machines try them. */
  | { readonly kind: "stored" }
  /** The machines have confirmed the values. No part was written up to the revision `before`. */
  | { readonly kind: "confirmed"; readonly before: number };

/** The record of a stage. */
export interface Stage {
  /** A key, or the prefix of a folder, which ends in a slash. It has all keys of `changes`. */
  readonly name: string;
  /** Random. Reports name it, because a restored cluster uses revisions again. */
  readonly id: string;
  readonly changes: readonly StagedChange[];
  /**
   * The `modRevision` of the staged values. One with another revision was written by somebody else.
   * It is 0 until the values are stored. With `parts`, it is the revision of the last part.
   */
  readonly valuesRevision: number;
  /** Only in a stage of version 3. */
  readonly parts?: Parts | undefined;
  /**
   * Only in a stage of version 1, which puts one key and keeps its value beside the record: the
   * hash of that value, in hexadecimal. Such a stage keeps its version, so all agents can read it.
   */
  readonly sha256?: string | undefined;
  /** What will be stored with the change, such as the name of a commit. */
  readonly note?: string | undefined;
  /** In milliseconds since 1970, by the clock of the command that opened the stage. */
  readonly openedAt: number;
  /** The machines that the stage names, in the order in which they got the values. */
  readonly batches: readonly (readonly string[])[];
  /** The machines that the stage has named before. They confirm that they use the keys again. */
  readonly returned: readonly string[];
  /** The machines that the stage must not name. */
  readonly skipped: readonly string[];
  readonly pace: Pace;
  /** Random. The named machines check their files and programs anew, and then repeat it. */
  readonly ask?: string | undefined;
  /** Why the stage is being undone. */
  readonly failure?: string | undefined;
  /** Random for each command, so that a command notices when another one has taken over. */
  readonly owner: string;
}

/** What a stage asks of one machine. */
export interface Assignment {
  readonly stage: string;
  /** `staged`: use the staged values. `returned`: use the keys again. */
  readonly kind: "staged" | "returned";
}

/** The keys that a stage of this name may change. */
export const selectionOf = (name: string): Selection => ({
  prefix: name,
  isExact: !name.endsWith("/"),
});

/** The folders that contain a key or prefix, outermost first: `a/` and `a/b/` for `a/b/c`. */
export function foldersAround(name: string): string[] {
  const ends = Array.from(name.slice(0, -1).matchAll(/\//g), ({ index }) => index + 1);
  return ends.map((end) => name.slice(0, end));
}

export const recordKeyOf = (name: string): string => `${STAGES_PREFIX}${name}/stage`;

/** The name of the stage that has a record under this key, if it is the key of a record. */
export function stageNameOf(recordKey: string): string | undefined {
  const name = recordKey.slice(STAGES_PREFIX.length, -"/stage".length);
  return name !== "" && recordKey === recordKeyOf(name) ? name : undefined;
}

/** The records of all stages that can change these keys, each selection once. */
export function recordSelections(followed: readonly Selection[]): Selection[] {
  const exact = new Set<string>();
  const prefixes = new Set<string>();
  for (const { prefix, isExact } of followed) {
    for (const folder of foldersAround(prefix)) exact.add(recordKeyOf(folder));
    if (isExact) exact.add(recordKeyOf(prefix));
    else prefixes.add(STAGES_PREFIX + prefix);
  }
  return [
    ...Array.from(exact, (prefix) => ({ prefix, isExact: true })),
    ...Array.from(prefixes, (prefix) => ({ prefix })),
  ];
}

/** Where a stage keeps the values of these keys. */
export function valuesOf(stage: Stage, { prefix, isExact }: Selection): Selection {
  if (stage.sha256 === undefined) return { prefix: VALUES_PREFIX + prefix, isExact };
  return { prefix: `${STAGES_PREFIX}${stage.name}/file`, isExact: true };
}

export const valueKeyOf = (stage: Stage, key: string): string =>
  valuesOf(stage, { prefix: key, isExact: true }).prefix;

/** Whether a stored value is still the one that was staged. Calls `bytes` only for version 1. */
export function isIntact(stage: Stage, modRevision: number, bytes: () => Uint8Array): boolean {
  if (stage.parts !== undefined) return modRevision <= stage.valuesRevision;
  if (stage.sha256 === undefined) return modRevision === stage.valuesRevision;
  return createHash("sha256").update(bytes()).digest("hex") === stage.sha256;
}

/** The changes of a stage that concern any of the selections. */
export function changesIn(
  { changes }: Pick<Stage, "changes">,
  selections: readonly Selection[],
): StagedChange[] {
  return changes.filter(({ key }) =>
    selections.some((one) => covers(one, { prefix: key, isExact: true })),
  );
}

/**
 * The files that these keys change, each once. A file record stands for its file, and a folder
 * marker or a folder's record for none.
 */
export function filesAmong(keys: readonly string[]): string[] {
  return [...new Set(keys.map(subjectOfKey))].filter((key) => !key.endsWith("/"));
}

/** The key that a file record is about; any other key itself. */
export function subjectOfKey(key: string): string {
  return isFileRecord(key) ? key.slice(0, key.lastIndexOf("/.quord-")) : key;
}

export function encodeStage(stage: Stage): Uint8Array {
  const { batch, holdMs, waitMs } = stage.pace;
  const fields = {
    ...encodeChanges(stage),
    Opened: new Date(stage.openedAt).toISOString(),
    Batches: stage.batches,
    Returned: stage.returned,
    Skipped: stage.skipped,
    Pace: { Batch: batch, HoldMs: holdMs, WaitMs: waitMs },
    Note: stage.note,
    Ask: stage.ask,
    Failure: stage.failure,
    Owner: stage.owner,
  };
  return textToBytes(JSON.stringify(fields));
}

function encodeChanges({ name, id, changes, valuesRevision, sha256, parts }: Stage): object {
  if (sha256 !== undefined) return { Version: 1, Id: id, Base: changes[0]!.base, Sha256: sha256 };
  // The first record comes before the values, or with them, so it cannot know their revision.
  const Values = valuesRevision || undefined;
  if (parts === undefined)
    return { Version: 2, Id: id, Name: name, Changes: changes.map(encodeChange), Values };
  const Changes = packedChanges.getOrInsertComputed(changes, pack);
  const Before = parts.kind === "confirmed" ? parts.before : undefined;
  return { Version: 3, Id: id, Name: name, Changes, Values, Before };
}

function encodeChange({ key, base, isDelete }: StagedChange): object {
  return { Key: key, Base: base, Delete: isDelete || undefined };
}

/** Each write of a record has the same changes. */
const packedChanges = new WeakMap<Stage["changes"], string>();

/**
 * Deflates the list, since each write of a record must fit into one request. The list cannot lie in
 * further keys: a machine that follows a subfolder may read only the record itself.
 */
function pack(changes: Stage["changes"]): string {
  return deflateSync(JSON.stringify(changes.map(encodeChange))).toString("base64");
}

function unpack(packed: string): unknown {
  const options = { maxOutputLength: CHANGES_BYTES_MAX };
  return JSON.parse(bytesToText(inflateSync(Buffer.from(packed, "base64"), options)));
}

/**
 * Reads the record of the stage `name`. Returns undefined unless the value is a record of a known
 * version, and changes only keys of that name. Such a value names no machine.
 */
export function decodeStage(
  name: string,
  { value, modRevision }: { readonly value: Uint8Array; readonly modRevision: number },
): Stage | undefined {
  try {
    const { Pace: pace, ...fields } = JSON.parse(bytesToText(value));
    return {
      name,
      id: text(fields.Id),
      ...decodeChanges(name, fields, modRevision),
      note: optionalText(fields.Note),
      openedAt: number(Date.parse(text(fields.Opened))),
      batches: fields.Batches.map(texts),
      returned: texts(fields.Returned),
      skipped: texts(fields.Skipped),
      pace: { batch: text(pace.Batch), holdMs: number(pace.HoldMs), waitMs: number(pace.WaitMs) },
      ask: optionalText(fields.Ask),
      failure: optionalText(fields.Failure),
      owner: text(fields.Owner),
    };
  } catch {
    return undefined;
  }
}

type Fields = Readonly<Record<string, unknown>>;

function decodeChanges(
  name: string,
  fields: Fields,
  modRevision: number,
): Pick<Stage, "changes" | "valuesRevision" | "sha256" | "parts"> {
  if (fields["Version"] === 1) {
    const changes = [{ key: name, base: number(fields["Base"], 1), isDelete: false }];
    return { changes, valuesRevision: 0, sha256: text(fields["Sha256"]) };
  }
  const { Version, Name, Changes, Values, Before } = fields;
  const isKnown = Version === 2 || Version === 3;
  if (!isKnown || Name !== name) throw new TypeError("expected another record");
  const listed = Version === 2 ? Changes : unpack(text(Changes));
  const changes = (listed as Fields[]).map(({ Key, Base, Delete }) => ({
    key: text(Key),
    base: number(Base),
    isDelete: Delete === true,
  }));
  // Permissions go by the name, so a stage must not reach beyond it.
  const own = new Set(changesIn({ changes }, [selectionOf(name)]).map(({ key }) => key));
  if (own.size === 0 || own.size < changes.length) throw new TypeError("expected other keys");
  if (Version === 2) return { changes, valuesRevision: number(Values ?? modRevision, 1) };
  if (Values === undefined) return { changes, valuesRevision: 0, parts: { kind: "storing" } };
  const parts: Parts =
    Before === undefined ? { kind: "stored" } : { kind: "confirmed", before: number(Before) };
  return { changes, valuesRevision: number(Values, 1), parts };
}

function text(field: unknown): string {
  if (typeof field !== "string") throw new TypeError("expected a string");
  return field;
}

const texts = (list: readonly unknown[]): string[] => list.map(text);

const optionalText = (field: unknown): string | undefined =>
  field === undefined ? undefined : text(field);

function number(field: unknown, min = 0): number {
  // JSON can spell an infinite number, but `encodeStage` could not write it back.
  const isValid = typeof field === "number" && Number.isFinite(field) && field >= min;
  if (!isValid) throw new TypeError("expected a number");
  return field;
}
