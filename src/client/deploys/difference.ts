/** Finds the puts and deletes that give the keys of a name the files of a request. */
import {
  anyTextToBytes,
  bytesToText,
  compareBytes,
  executableFileOf,
  isFileRecord,
  isProgressRecord,
  revisionBeforeParts,
} from "../../common/base/index.ts";
import type { api } from "../../wire/proto/index.ts";
import type { Read } from "../core/index.ts";
import { pairsByKey, selectionOf, type GuardedFile, subjectOfKey } from "../rollouts/index.ts";
import { Refused, type Request } from "./request.ts";
import { isSameValue } from "./subject.ts";

/** How the keys differ from the files of a request. */
export interface Difference {
  /** In the order of the keys. */
  readonly files: readonly GuardedFile[];
  /** The keys that the request's `keeps` picks, without file records. */
  readonly kept: readonly string[];
}

type Stored = ReadonlyMap<string, api.KeyValue>;

/**
 * Compares the keys at `revision`, or for 0 the present ones. Rejects as `read` does, and with
 * `Refused` for files that were read between two parts of a deployment.
 */
export async function differenceOf(
  read: Read,
  name: string,
  request: Request,
  revision: number,
): Promise<Difference> {
  const wanted = request.files ?? new Map<string, Uint8Array>();
  const progress = wanted.entries().find(([key]) => isProgressRecord(key));
  if (progress !== undefined)
    throw new Refused({
      kind: "mixedFiles",
      before: revisionBeforeParts(bytesToText(progress[1])),
    });
  const stored = await pairsByKey(read, selectionOf(name), revision);
  // A put also takes the lease away.
  const puts = wanted.keys().filter((key) => {
    const pair = stored.get(key);
    return pair?.lease !== 0n || !isSameValue(pair.value, wanted.get(key));
  });
  const deletes = stored.keys().filter((key) => isDeleted(key, stored, request));
  const files = inByteOrder([...puts, ...deletes]).map((key) => ({
    key,
    base: stored.get(key)?.modRevision ?? 0,
    isDelete: !wanted.has(key),
    present: stored.get(key)?.value,
    staged: wanted.get(key),
  }));
  const kept = stored.keys().filter((key) => !isFileRecord(key) && request.keeps?.(key) === true);
  return { files, kept: inByteOrder([...kept]) };
}

function isDeleted(key: string, stored: Stored, request: Request): boolean {
  const { files, prunes = false, keeps } = request;
  if (files?.has(key)) return false;
  // An abandoned deployment has left it. The files of this one are a whole version again.
  if (isProgressRecord(key)) return true;
  // A record shares the fate of its file. A key with a lease belongs to a running program.
  const file = subjectOfKey(key);
  if (isFileRecord(key) && files?.has(file)) return executableFileOf(key) !== undefined;
  return prunes && !stored.get(file)?.lease && !keeps?.(file);
}

function inByteOrder(keys: readonly string[]): string[] {
  return keys
    .map((key) => ({ key, bytes: anyTextToBytes(key) }))
    .sort((a, b) => compareBytes(a.bytes, b.bytes))
    .map(({ key }) => key);
}
