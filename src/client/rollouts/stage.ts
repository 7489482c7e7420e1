/**
 * A stage holds the next file of a key while some machines try it. One rule decides everything:
 *
 *   A machine uses the staged file exactly if the stage names the machine, and the key still has
 *   the stage's base revision. Otherwise the machine uses the key.
 *
 * So a stage needs no lease and no timer, and any write of the key ends it. A stage has two keys.
 * The record changes with each batch, and all machines watch it. The file is written once, and only
 * the named machines read it.
 */
import { createHash } from "node:crypto";
import { bytesToText, textToBytes } from "../../common/base/index.ts";

export const STAGES_PREFIX = "rollout-stages/";
const VERSION = 1;

/** How fast a staged file goes to the machines. */
export interface Pace {
  /** The size of each batch after the first: a number of machines, or a share such as `25%`. */
  readonly batch: string;
  /** How long a batch must stay current. */
  readonly holdMs: number;
  /** How long a batch may take to become current. */
  readonly waitMs: number;
}

/** The record of a stage. */
export interface Stage {
  /** Random. Reports name it, because a restored cluster uses revisions again. */
  readonly id: string;
  /** The key's `modRevision` when the stage was opened. */
  readonly base: number;
  /** Of the staged file, in hexadecimal. */
  readonly sha256: string;
  /** In milliseconds since 1970, by the clock of the command that opened the stage. */
  readonly openedAt: number;
  /** The machines that the stage names, in the order in which they got the file. */
  readonly batches: readonly (readonly string[])[];
  /** The machines that the stage has named before. They confirm that they use the key again. */
  readonly returned: readonly string[];
  /** The machines that the stage must not name. */
  readonly skipped: readonly string[];
  readonly pace: Pace;
  /** Why the stage is being undone. From then on, it names no further machine. */
  readonly failure?: string | undefined;
  /** Random for each command, so that a command notices when another one has taken over. */
  readonly owner: string;
}

/** What an open stage asks of one machine. */
export interface Assignment {
  readonly stage: string;
  /** `staged`: use the staged file. `returned`: use the key again. */
  readonly kind: "staged" | "returned";
}

/** The last part of the name tells both keys apart, also if `key` ends in `/file`. */
export const recordKeyOf = (key: string): string => `${STAGES_PREFIX}${key}/stage`;
export const fileKeyOf = (key: string): string => `${STAGES_PREFIX}${key}/file`;

/** The key whose stage has a record of this name, if it is the name of a record. */
export function stagedKeyOf(name: string): string | undefined {
  const key = name.slice(STAGES_PREFIX.length, -"/stage".length);
  return key !== "" && name === recordKeyOf(key) ? key : undefined;
}

export const sha256Of = (file: Uint8Array): string =>
  createHash("sha256").update(file).digest("hex");

/** The rule of stages. `keyRevision` is the key's `modRevision`, or 0 if the key is missing. */
export function assignmentOf(
  stage: Stage | undefined,
  keyRevision: number,
  machine: string,
): Assignment | undefined {
  if (stage?.base !== keyRevision) return undefined;
  if (stage.batches.some((batch) => batch.includes(machine))) {
    return { stage: stage.id, kind: "staged" };
  }
  return stage.returned.includes(machine) ? { stage: stage.id, kind: "returned" } : undefined;
}

export function encodeStage(stage: Stage): Uint8Array {
  const { batch, holdMs, waitMs } = stage.pace;
  const fields = {
    Version: VERSION,
    Id: stage.id,
    Base: stage.base,
    Sha256: stage.sha256,
    Opened: new Date(stage.openedAt).toISOString(),
    Batches: stage.batches,
    Returned: stage.returned,
    Skipped: stage.skipped,
    Pace: { Batch: batch, HoldMs: holdMs, WaitMs: waitMs },
    Failure: stage.failure,
    Owner: stage.owner,
  };
  return textToBytes(JSON.stringify(fields));
}

/** Returns undefined unless the value is a record of this version. Such a value names no machine. */
export function decodeStage(value: Uint8Array): Stage | undefined {
  try {
    const { Version, Pace: pace, ...fields } = JSON.parse(bytesToText(value));
    if (Version !== VERSION) return undefined;
    return {
      id: text(fields.Id),
      base: number(fields.Base, 1),
      sha256: text(fields.Sha256),
      openedAt: number(Date.parse(text(fields.Opened))),
      batches: fields.Batches.map(texts),
      returned: texts(fields.Returned),
      skipped: texts(fields.Skipped),
      pace: { batch: text(pace.Batch), holdMs: number(pace.HoldMs), waitMs: number(pace.WaitMs) },
      failure: fields.Failure === undefined ? undefined : text(fields.Failure),
      owner: text(fields.Owner),
    };
  } catch {
    return undefined;
  }
}

function text(field: unknown): string {
  if (typeof field !== "string") throw new TypeError("expected a string");
  return field;
}

const texts = (list: readonly unknown[]): string[] => list.map(text);

function number(field: unknown, min = 0): number {
  // JSON can spell an infinite number, but `encodeStage` could not write it back.
  const isValid = typeof field === "number" && Number.isFinite(field) && field >= min;
  if (!isValid) throw new TypeError("expected a number");
  return field;
}
