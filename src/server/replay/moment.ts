import { type Entry, entryTimeMs, isRequest } from "../../wire/proto/index.ts";
import { ReplayError } from "./work-file.ts";

/**
 * Gets the entries behind those that were replayed for a time, and reads up to the first request.
 * Throws ReplayError if that has no stamp, since it may be earlier or later than the time.
 */
export async function checkNextHasTime(batches: AsyncIterable<readonly Entry[]>): Promise<void> {
  for await (const entries of batches) {
    const next = entries.find(isRequest);
    if (next === undefined) continue;
    if (entryTimeMs(next.data) > 0) return;
    throw new ReplayError(
      `the time of entry ${next.index} is unknown, because its leader was etcd or an older ` +
        "quord; ask for a revision",
    );
  }
}
