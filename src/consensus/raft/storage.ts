import type { ConfState, Entry, HardState, Snapshot } from "./types.ts";

export { EMPTY_CONF_STATE } from "../../wire/proto/index.ts";

/**
 * The stored log and the latest snapshot, as raft reads them. The application writes both, as each
 * Ready says.
 */
export interface Storage {
  /** The state before a restart. A new member has no hard state and an empty configuration. */
  initialState(): { hardState: HardState | undefined; confState: ConfState };
  /** The first index that `entries` may still return. The snapshot covers all before. */
  readonly firstIndex: number;
  /** The last index of the log, or that of the snapshot if no entry follows it. */
  readonly lastIndex: number;
  /** The term of an entry, known from `firstIndex - 1` to `lastIndex`; undefined for others. */
  term(index: number): number | undefined;
  /**
   * Returns entries of `[from, to)`: at most `bytesMax` bytes when encoded, but at least one. The
   * caller owns their bytes. Undefined if `from` is compacted. Throws if `to` is after the end.
   */
  entries(range: { from: number; to: number; bytesMax: number }): Entry[] | undefined;
  /**
   * Returns the latest snapshot, for a follower that needs compacted entries. Undefined if it is
   * not available yet: ask again later.
   */
  snapshot(): Snapshot | undefined;
}
