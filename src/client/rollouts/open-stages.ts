import { anyTextToBytes, bytesToAnyText, isProgressRecord } from "../../common/base/index.ts";
import { type api, prefixRange } from "../../wire/proto/index.ts";
import { folderPrefix, ifForbidden, pagesOf, pipelined, type Read } from "../core/index.ts";
import { rangeOfSelection, type Selection } from "../recipes/index.ts";
import { readRows } from "./rows.ts";
import {
  changesIn,
  decodeStage,
  foldersAround,
  isIntact,
  recordKeyOf,
  selectionOf,
  type Stage,
  type StagedChange,
  stageNameOf,
  STAGES_PREFIX,
  valueKeyOf,
  valuesOf,
} from "./stage.ts";

/** The first page is short, because the values may be large files. */
const PAGING = { pageSize: 1000, firstPageSize: 8 };

/** A stage that was half written at `revision`, or of which a changed key had its base revision. */
export interface OpenStage {
  readonly stage: Stage;
  readonly revision: number;
  /** The changed keys that somebody else has written since. With any, it can only be aborted. */
  readonly overtaken: readonly string[];
  /**
   * Whether the stage has written parts, and its progress records exist. It can then only be
   * finished, and no key counts as overtaken.
   */
  readonly isHalfWritten?: boolean | undefined;
}

export interface OpenStages {
  readonly stages: readonly OpenStage[];
  /** Whether the folder has further stages, which were not read. */
  readonly isCut: boolean;
}

/**
 * Lists the open stages that change the key `name` or keys in the folder of that name, or all of
 * them for "". Unless `limit` is 0, it looks only at that many of the folder's stages, and those
 * that have ended count too. Leaves out what the caller may not read, because roles from before
 * stages have no right to them. Reads no staged value. Rejects as `read` does.
 */
export async function openStages(read: Read, name: string, limit = 0): Promise<OpenStages> {
  const folder = folderPrefix(name);
  const range = prefixRange(anyTextToBytes(STAGES_PREFIX + folder));
  const listing = await read({ ...range, keysOnly: true, limit }).catch(ifForbidden);
  const inner = (listing?.kvs ?? []).flatMap(({ key }) => stageNameOf(bytesToAnyText(key)) ?? []);
  const names = new Set([...foldersAround(name), name, ...inner].filter((it) => it !== ""));
  const asked = [{ prefix: name, isExact: true }, { prefix: folder }];
  const found = pipelined(names, async (one): Promise<OpenStage | undefined> => {
    const answer = await read({ key: anyTextToBytes(recordKeyOf(one)) }).catch(ifForbidden);
    const stage = answer?.kvs[0] && decodeStage(one, answer.kvs[0]);
    if (stage === undefined || changesIn(stage, asked).length === 0) return undefined;
    const { revision } = answer!.header;
    return ifOpen(read, stage, revision)
      .catch((error: unknown) => ifForbidden(error) ?? ifOpenFor(read, stage, name, revision))
      .catch(ifForbidden);
  });
  const stages: OpenStage[] = [];
  for await (const one of found) if (one !== undefined) stages.push(one);
  return { stages, isCut: listing?.more ?? false };
}

/** Undefined if writes of its keys had ended the stage at `revision`. Rejects as `read` does. */
export async function ifOpen(
  read: Read,
  stage: Stage,
  revision: number,
): Promise<OpenStage | undefined> {
  const names: Read = (request) => read({ ...request, keysOnly: true });
  const present = await pairsByKey(names, scopeOf(stage), revision);
  const before = stage.parts?.kind === "confirmed" ? stage.parts.before : Infinity;
  const isHalfWritten = present
    .entries()
    .some(([key, { modRevision }]) => modRevision > before && isProgressRecord(key));
  if (isHalfWritten) return { stage, revision, overtaken: [], isHalfWritten };
  const overtaken = stage.changes
    .filter(({ key, base }) => (present.get(key)?.modRevision ?? 0) !== base)
    .map(({ key }) => key);
  // Only a stage's own revision tells its values from a later stage's, and one that stores has none.
  const isOpen = overtaken.length < stage.changes.length || stage.parts?.kind === "storing";
  return isOpen ? { stage, revision, overtaken } : undefined;
}

/** Like `ifOpen`, for a caller who may read only the key or folder `name` within the stage's. */
async function ifOpenFor(
  read: Read,
  stage: Stage,
  name: string,
  revision: number,
): Promise<OpenStage | undefined> {
  const part = stage.changes.some(({ key }) => key === name) ? name : folderPrefix(name);
  const changes = changesIn(stage, [selectionOf(part)]);
  if (changes.length === 0) return undefined;
  const open = await ifOpen(read, { ...stage, name: part, changes }, revision);
  return open && { ...open, stage };
}

/** The machines that report a failure of the staged values, each once. Rejects as `read` does. */
export async function failuresOf(
  read: Read,
  { name, id }: Stage,
): Promise<{ readonly machine: string; readonly reason: string }[]> {
  const { rows } = await readRows(read, name, selectionOf(name));
  const failed = rows.filter(
    ({ state, assignment }) =>
      state === "failed" && assignment?.stage === id && assignment.kind === "staged",
  );
  return [...new Map(failed.map(({ machine, reason }) => [machine, { machine, reason }])).values()];
}

/** The two sides of one change. */
export interface StagedFile {
  readonly key: string;
  readonly isDelete: boolean;
  /** Undefined if the key does not exist. */
  readonly present: Uint8Array | undefined;
  /** Whether the key has a lease, which the put will take away. */
  readonly hasLease?: boolean;
  /** Undefined for a delete, and if somebody has changed or deleted the staged value. */
  readonly staged: Uint8Array | undefined;
}

/** With the `modRevision` of `present` as its `base`, which a write of the key can require. */
export type GuardedFile = StagedFile & StagedChange;

/** Needs the right to read the keys and their staged values. Rejects as `read` does. */
export async function filesOfStage(
  read: Read,
  { stage, revision }: Pick<OpenStage, "stage" | "revision">,
): Promise<GuardedFile[]> {
  const keys = await pairsByKey(read, scopeOf(stage), revision);
  const values = await pairsByKey(read, valuesOf(stage, scopeOf(stage)), revision);
  return stage.changes.map(({ key, isDelete }) => {
    const pair = isDelete ? undefined : values.get(valueKeyOf(stage, key));
    const isStaged = pair !== undefined && isIntact(stage, pair.modRevision, () => pair.value);
    return {
      key,
      isDelete,
      base: keys.get(key)?.modRevision ?? 0,
      present: keys.get(key)?.value,
      ...(keys.get(key)?.lease ? { hasLease: true } : {}),
      staged: isStaged ? pair.value : undefined,
    };
  });
}

/** A selection with all changed keys of a stage, and with its progress records. */
export function scopeOf({ name, changes, parts }: Stage): Selection {
  const isOneKey = changes.length === 1 && parts === undefined;
  return isOneKey ? { prefix: changes[0]!.key, isExact: true } : selectionOf(name);
}

/** The revision 0 is the present one. Rejects as `read` does. */
export async function pairsByKey(
  read: Read,
  selection: Selection,
  revision: number,
): Promise<Map<string, api.KeyValue>> {
  const pairs = new Map<string, api.KeyValue>();
  for await (const page of pagesOf(
    rangeOfSelection(selection),
    { ...PAGING, at: { revision } },
    read,
  ))
    for (const pair of page) pairs.set(bytesToAnyText(pair.key), pair);
  return pairs;
}
