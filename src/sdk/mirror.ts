import { sleep } from "../timers/index.ts";
import type { KeySpace } from "./api/client.ts";
import { CompactedError } from "./api/errors.ts";
import type { Entry } from "./api/keys.ts";

const RETRY_MS = 1_000;

/** All keys of a prefix at one revision. The map is valid until the next state is asked for. */
export interface State {
  readonly entries: ReadonlyMap<string, Entry>;
  readonly revision: number;
}

interface MirrorOptions {
  readonly signal: AbortSignal;
  /** Time for each read. */
  readonly timeoutMs: number | undefined;
  /** Called with each failure. Another attempt follows. */
  onError(error: Error): void;
}

/**
 * Yields the state of a prefix now and after each revision that changes it, until the signal
 * aborts. After a compaction or an error it reads the whole prefix again.
 */
export async function* mirror(
  space: KeySpace,
  prefix: string,
  options: MirrorOptions,
): AsyncGenerator<State, void> {
  const { signal, timeoutMs, onError } = options;
  while (!signal.aborted) {
    try {
      const range = space.range({ prefix }, { signal, timeoutMs });
      const entries = new Map((await range.toArray()).map((entry) => [entry.key, entry]));
      yield { entries, revision: range.revision };
      const watcher = space.watch({ prefix }, { signal, fromRevision: range.revision + 1 });
      for await (const events of watcher.revisions()) {
        for (const { key, entry } of events) {
          if (entry === undefined) entries.delete(key);
          else entries.set(key, entry);
        }
        yield { entries, revision: events[0]!.revision };
      }
    } catch (error) {
      if (signal.aborted || error instanceof CompactedError) continue;
      onError(error as Error);
      await sleep(RETRY_MS, signal);
    }
  }
}
