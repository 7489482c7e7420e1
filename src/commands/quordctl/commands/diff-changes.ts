import { compareBytes } from "../../../common/base/index.ts";
import type { api, KeyRange } from "../../../wire/proto/index.ts";
import { pagesOf } from "../../../client/core/index.ts";
import { pipelined } from "../pipelined.ts";
import type { KeyChange } from "../printers/key-change.ts";
import type { Read } from "./stored-keys.ts";

/** Pages have no values. They are long, because etcd counts the rest of the range for each one. */
const PAGE_KEYS = 5000;

export interface Comparison {
  readonly read: Read;
  readonly range: KeyRange;
  readonly from: number;
  readonly to: number;
}

/**
 * The keys that differ between two revisions, in key order and without values. It merges the key
 * lists of both revisions, page by page. A watch would replay every write between the two, and
 * its events would have to be collected in memory.
 */
export async function* changedKeys(comparison: Comparison): AsyncGenerator<KeyChange, void> {
  const olds = keysAt(comparison, comparison.from);
  const news = keysAt(comparison, comparison.to);
  let before = (await olds.next()).value;
  let after = (await news.next()).value;
  while (before !== undefined || after !== undefined) {
    const order = keyOrder(before, after);
    if (order < 0) yield { before, after: undefined };
    else if (order > 0) yield { before: undefined, after };
    else if (before!.modRevision !== after!.modRevision) yield { before, after };
    if (order <= 0) before = (await olds.next()).value;
    if (order >= 0) after = (await news.next()).value;
  }
}

/** The same with values. Only the values of changed keys are read. */
export function changedPairs(comparison: Comparison): AsyncGenerator<KeyChange, void> {
  const { read, from, to } = comparison;
  const whole = async (pair: api.KeyValue | undefined, revision: number) =>
    pair && (await read({ key: pair.key, revision })).kvs[0];
  return pipelined(changedKeys(comparison), async ({ before, after }) => ({
    before: await whole(before, from),
    after: await whole(after, to),
  }));
}

/** The end of a list comes behind all keys. */
function keyOrder(a: api.KeyValue | undefined, b: api.KeyValue | undefined): number {
  if (a === undefined) return 1;
  return b === undefined ? -1 : compareBytes(a.key, b.key);
}

async function* keysAt(
  { read, range }: Comparison,
  revision: number,
): AsyncGenerator<api.KeyValue, undefined> {
  const pages = pagesOf(range, { pageSize: PAGE_KEYS }, (rest) =>
    read({ ...rest, revision, keysOnly: true }),
  );
  for await (const pairs of pages) yield* pairs;
}
