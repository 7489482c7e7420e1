import { compareBytes } from "../../../../common/base/index.ts";
import { pagesOf, prefixRange } from "../../../../client/core/index.ts";
import type { Read } from "../../../../client/history/index.ts";
import type { FolderDifference } from "../../../../client/transfer/index.ts";
import type { api } from "../../../../wire/proto/index.ts";

/** A read can limit keys but not bytes, so the size of each page sets the keys of the next one. */
const PAGE = { keysMax: 250, bytes: 2 * 1024 * 1024 };

export interface Folders {
  readonly from: Uint8Array;
  readonly to: Uint8Array;
}

/**
 * Visits each name of two folders in byte order, at one revision, and holds only one page of each
 * folder. A copy turns the target into the source, so `before` is the pair in `to`.
 */
export async function visitPairs(
  read: Read,
  { from, to }: Folders,
  visit: (pairs: FolderDifference) => void,
): Promise<void> {
  let revision = 0;
  const readAtRevision: Read = async (request) => {
    const page = await read({ ...request, revision });
    revision ||= page.header.revision;
    return page;
  };
  const [sources, targets] = [namedPairs(readAtRevision, from), namedPairs(readAtRevision, to)];
  let source = (await sources.next()).value;
  let target = (await targets.next()).value;
  while (source || target) {
    const order = !source ? 1 : !target ? -1 : compareBytes(source.name, target.name);
    const [after, before] = [order <= 0 ? source : undefined, order >= 0 ? target : undefined];
    visit({ name: (after ?? before)!.name, before: before?.pair, after: after?.pair });
    if (after) source = (await sources.next()).value;
    if (before) target = (await targets.next()).value;
  }
}

async function* namedPairs(
  read: Read,
  folder: Uint8Array,
): AsyncGenerator<{ name: Uint8Array; pair: api.KeyValue }, undefined> {
  let limit = PAGE.keysMax;
  const readPage: Read = (rest) => read({ ...rest, limit });
  for await (const page of pagesOf(prefixRange(folder), { pageSize: PAGE.keysMax }, readPage)) {
    const bytes = page.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
    limit = Math.min(Math.ceil((page.length * PAGE.bytes) / bytes), PAGE.keysMax);
    for (const pair of page) yield { name: pair.key.subarray(folder.length), pair };
  }
}
