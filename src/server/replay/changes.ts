/** The changes of keys in a replayed state, in the form in which a member reports them. */
import { compareBytes, copyBytes, EMPTY_BYTES, equalBytes } from "../../common/base/index.ts";
import { api, isOpenEnd, type KeyRange } from "../../wire/proto/index.ts";
import { type ChangeList, decodeKeyValue, type PastChange } from "../../storage/mvcc/index.ts";
import type { State } from "../../state/apply/index.ts";

/** Copies those changes of one revision whose keys lie in the range. */
export function* changesWithin(list: ChangeList, range: KeyRange): Iterable<PastChange> {
  for (let sub = 0; sub < list.length; sub++) {
    if (!isWithin(list.key(sub), range)) continue;
    const record = copyBytes(list.keyValue(sub));
    yield { main: list.revision, sub, isDelete: list.isDelete(sub), record };
  }
}

/**
 * Adds the time, the author and the previous pair to a change, as far as the state has them. Throws
 * PageMiss.
 */
export function described({ store, times }: State, change: PastChange): api.Change {
  const { main, isDelete, record } = change;
  const kv = { ...decodeKeyValue(record), modRevision: main };
  const { timeMs = 0, author = "", cause = api.CAUSE.UNKNOWN } = times.of(main) ?? {};
  const previous = store.previousOf(kv.key, main);
  const type = isDelete ? api.EVENT_TYPE.DELETE : api.EVENT_TYPE.PUT;
  const prevKv = previous && decodeKeyValue(copyBytes(previous));
  return { type, kv, prevKv, timeMs, author, cause };
}

function isWithin(key: Uint8Array, { key: first, rangeEnd = EMPTY_BYTES }: KeyRange): boolean {
  if (rangeEnd.length === 0) return equalBytes(key, first);
  if (compareBytes(key, first) < 0) return false;
  return isOpenEnd(rangeEnd) || compareBytes(key, rangeEnd) < 0;
}
