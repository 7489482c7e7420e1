/**
 * One page of a folder or of a search, kept up to date. The browser never holds more than one page.
 */
import { useEffect, useRef, useState } from "preact/hooks";
import { bytesToKey, compareBytes } from "../../../../common/base/index.ts";
import { type Load, useLoad, useTimer } from "../../shell/api.ts";
import { type Batch, type Change, useLive, useRetryWhileDenied } from "../../shell/live.ts";
import type { Entry, Page, Source } from "./sources.ts";

/** A page is read again at most so often, whatever the rate of changes. */
export const RELOAD_MS = 1000;
const MARK_MS = 4000;
/** With more highlighted entries than this, the oldest highlights end early. */
const MARKS_MAX = 2000;

export interface Listing {
  readonly source: Source;
  readonly load: Load<Page>;
  /** Whether the entry, or a key below it, has just changed. */
  readonly isMarked: (entry: Entry) => boolean;
  /** Undefined on the first page. */
  readonly toPrevious: (() => void) | undefined;
  /** Undefined on the last page. */
  readonly toNext: (() => void) | undefined;
}

/**
 * Loads one page of a source, and keeps it up to date if the source is live. The calling component
 * must have `source.id` as its Preact `key`, so that a new source resets its state.
 */
export function useListing(source: Source): Listing {
  const [trail, setTrail] = useState<readonly Uint8Array[]>([]);
  const after = trail.at(-1);
  const load = useLoad((signal) => source.read(after, signal), [after]);
  const last = load.data?.last;
  const reload = useThrottled(load.reload, RELOAD_MS);
  const marks = useMarks();
  const onBatch = ({ changes, hasGap }: Batch) => {
    const leases = new Map(load.data?.entries.map(({ id, lease }) => [id, lease]));
    let isStale = hasGap;
    for (const change of changes) {
      const entry = source.entryOf(change.key);
      if (entry === undefined || (after && compareBytes(entry, after) <= 0)) continue;
      if (last && !load.isLoading && compareBytes(entry, last) > 0) continue;
      const id = bytesToKey(entry);
      marks.add(id);
      isStale ||= comesOrGoes(change) || (entry === change.key && leases.get(id) !== change.lease);
    }
    if (isStale) reload();
  };
  useLive(source.isLive ? source.prefix : undefined, onBatch);
  useRetryWhileDenied(load);
  return {
    source,
    load,
    isMarked: ({ id }) => marks.has(id),
    toPrevious: after && (() => setTrail(trail.slice(0, -1))),
    toNext: last && (() => setTrail([...trail, last])),
  };
}

export const comesOrGoes = ({ type, version }: Change): boolean =>
  type === "delete" || version === 1;

/**
 * Returns a function that calls `act` at most once in `pauseMs`: at once, or when the pause ends.
 */
export function useThrottled(act: () => void, pauseMs: number): () => void {
  const state = useRef({ timer: 0, lastAt: -Infinity }).current;
  useEffect(() => () => clearTimeout(state.timer), []);
  const run = () => {
    Object.assign(state, { timer: 0, lastAt: performance.now() });
    act();
  };
  return () => {
    state.timer ||= setTimeout(run, Math.max(0, state.lastAt + pauseMs - performance.now()));
  };
}

/** A set whose members leave it after `MARK_MS`. */
function useMarks(): { add(id: string): void; has(id: string): boolean } {
  // When each id was marked, the oldest first.
  const [times] = useState(() => new Map<string, number>());
  const [, render] = useState({});
  const prune = () => {
    for (const [id, time] of times) {
      if (times.size <= MARKS_MAX && performance.now() - time < MARK_MS) break;
      times.delete(id);
      render({});
    }
  };
  useTimer(prune, times.size > 0 ? MARK_MS / 8 : undefined);
  return {
    has: (id) => times.has(id),
    add(id) {
      if (!times.delete(id)) render({});
      if (times.set(id, performance.now()).size > MARKS_MAX) prune();
    },
  };
}
