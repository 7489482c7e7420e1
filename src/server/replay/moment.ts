import { type Entry, entryTimeMs, isRequest } from "../../wire/proto/index.ts";
import { ReplayError } from "./work-file.ts";

/**
 * The entries up to the last one that is not later than the time, also where a clock went back.
 * Throws ReplayError if the next request has no stamp, since it may be earlier or later.
 */
export function entriesUntil(entries: readonly Entry[], timeMs: number): readonly Entry[] {
  const last = entries.findLastIndex((entry) => stampOf(entry) > 0 && stampOf(entry) <= timeMs);
  const next = entries.slice(last + 1).find(isRequest);
  if (next === undefined || stampOf(next) > 0) return entries.slice(0, last + 1);
  throw new ReplayError(
    `the time of entry ${next.index} is unknown, because its leader was etcd or an older quord; ` +
      "ask for a revision",
  );
}

const stampOf = (entry: Entry): number => (isRequest(entry) ? entryTimeMs(entry.data) : 0);
