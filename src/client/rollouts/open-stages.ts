import { anyTextToBytes, bytesToAnyText } from "../../common/base/index.ts";
import { prefixRange } from "../../wire/proto/index.ts";
import { pipelined, StatusError } from "../core/index.ts";
import type { Read } from "../history/index.ts";
import { list } from "../transfer/index.ts";
import { decodeStage, fileKeyOf, type Stage, stagedKeyOf, STAGES_PREFIX } from "./stage.ts";

/** A stage whose key had the base revision at `revision`. */
export interface OpenStage {
  readonly key: string;
  readonly stage: Stage;
  readonly revision: number;
}

/**
 * Lists the open stages of the key `name` and of the keys in the folder of that name, or all of
 * them for "". Leaves out what the caller may not read, because roles from before stages have no
 * right to them. Reads no staged file. Rejects as `read` does.
 */
export async function openStages(read: Read, name: string): Promise<OpenStage[]> {
  const folder = STAGES_PREFIX + (name === "" || name.endsWith("/") ? name : `${name}/`);
  const names: Read = (request) => read({ ...request, keysOnly: true });
  const listing = await list(names, prefixRange(anyTextToBytes(folder))).catch(ifForbidden);
  if (listing === undefined) return [];
  const { pairs, revision } = listing;
  const found = pipelined(pairs, async (pair): Promise<OpenStage | undefined> => {
    const key = stagedKeyOf(bytesToAnyText(pair.key));
    if (key === undefined) return undefined;
    const [record] = (await read({ key: pair.key, revision })).kvs;
    const stage = record && decodeStage(record.value);
    const answer = await names({ key: anyTextToBytes(key), revision }).catch(ifForbidden);
    const isOpen = stage !== undefined && answer?.kvs[0]?.modRevision === stage.base;
    return isOpen ? { key, stage, revision } : undefined;
  });
  const all: OpenStage[] = [];
  for await (const one of found) if (one !== undefined) all.push(one);
  return all;
}

/** The two sides of a stage's diff. `staged` is undefined if somebody has deleted the file. */
export async function filesOfStage(
  read: Read,
  { key, revision }: OpenStage,
): Promise<{ readonly present: Uint8Array; readonly staged: Uint8Array | undefined }> {
  const valueOf = async (name: string): Promise<Uint8Array | undefined> =>
    (await read({ key: anyTextToBytes(name), revision })).kvs[0]?.value;
  return { present: (await valueOf(key))!, staged: await valueOf(fileKeyOf(key)) };
}

function ifForbidden(error: unknown): undefined {
  if (!(error instanceof StatusError && error.is("permissionDenied"))) throw error;
}
