import { anyTextToBytes, bytesToAnyText } from "../../common/base/index.ts";
import { prefixRange } from "../../wire/proto/index.ts";
import { ifForbidden, pipelined } from "../core/index.ts";
import type { Read } from "../history/index.ts";
import {
  decodeStage,
  fileKeyOf,
  recordKeyOf,
  sha256Of,
  type Stage,
  stagedKeyOf,
  STAGES_PREFIX,
} from "./stage.ts";

/** A stage whose key had the base revision at `revision`. */
export interface OpenStage {
  readonly key: string;
  readonly stage: Stage;
  readonly revision: number;
}

export interface OpenStages {
  readonly stages: readonly OpenStage[];
  /** Whether the folder has further stages, which were not read. */
  readonly isCut: boolean;
}

/**
 * Lists the open stages of the key `name` and of the keys in the folder of that name, or all of
 * them for "". Unless `limit` is 0, it looks only at that many of the folder's stages, and those
 * that have ended count too. Leaves out what the caller may not read, because roles from before
 * stages have no right to them. Reads no staged file. Rejects as `read` does.
 */
export async function openStages(read: Read, name: string, limit = 0): Promise<OpenStages> {
  const isFolder = name === "" || name.endsWith("/");
  const range = prefixRange(anyTextToBytes(STAGES_PREFIX + (isFolder ? name : `${name}/`)));
  const names: Read = (request) => read({ ...request, keysOnly: true });
  // A stage has two keys.
  const listing = await names({ ...range, limit: 2 * limit }).catch(ifForbidden);
  if (listing === undefined) return { stages: [], isCut: false };
  const { revision } = listing.header;
  const keys = new Set(listing.kvs.map(({ key }) => stagedKeyOf(bytesToAnyText(key))));
  // The record of the key `name` may come after those of its folder.
  if (listing.more && !isFolder) keys.add(name);
  const found = pipelined(keys, async (key): Promise<OpenStage | undefined> => {
    // The range of the folder `a/` also has the stage of the key `a`.
    if (key === undefined || !key.startsWith(name)) return undefined;
    const [record] = (await read({ key: anyTextToBytes(recordKeyOf(key)), revision })).kvs;
    const stage = record && decodeStage(record.value);
    const answer = await names({ key: anyTextToBytes(key), revision }).catch(ifForbidden);
    const isOpen = stage !== undefined && answer?.kvs[0]?.modRevision === stage.base;
    return isOpen ? { key, stage, revision } : undefined;
  });
  const stages: OpenStage[] = [];
  for await (const one of found) if (one !== undefined) stages.push(one);
  return { stages, isCut: listing.more };
}

/** The two sides of a stage's diff. `staged` is undefined if the file was changed or deleted. */
export async function filesOfStage(
  read: Read,
  { key, stage, revision }: OpenStage,
): Promise<{ readonly present: Uint8Array; readonly staged: Uint8Array | undefined }> {
  const valueOf = async (name: string): Promise<Uint8Array | undefined> =>
    (await read({ key: anyTextToBytes(name), revision })).kvs[0]?.value;
  const [present, file] = [(await valueOf(key))!, await valueOf(fileKeyOf(key))];
  return { present, staged: file && sha256Of(file) === stage.sha256 ? file : undefined };
}
