import { api } from "../proto/index.ts";
import { sleep } from "../timers/index.ts";
import { CompactedError } from "./api/errors.ts";
import type { CallOptions, Entry } from "./api/keys.ts";
import { type KeyRange, rangeOf } from "./arguments.ts";
import type { Core } from "./core.ts";
import { PagedRange, read } from "./range.ts";
import { ResumingWatcher } from "./watcher.ts";

const RETRY_MS = 1_000;
const NEWEST = { sortTarget: api.SORT_TARGET.MOD, sortOrder: api.SORT_ORDER.DESCEND, limit: 1 };

/** All keys of a prefix at one revision. The map is valid until the next state is asked for. */
export interface State {
  readonly entries: ReadonlyMap<string, Entry>;
  readonly revision: number;
}

/** A copy of the keys of a prefix, which follows the cluster until a signal aborts. */
export class Mirror {
  readonly #core: Core;
  readonly #keys: KeyRange;
  readonly #signal: AbortSignal;
  readonly #waiters = new Set<() => void>();
  /** The last state that the reader of `states` is done with. */
  #handled = { revision: -1, size: 0 };

  constructor(core: Core, prefix: string, signal: AbortSignal) {
    this.#core = core;
    this.#keys = rangeOf({ prefix });
    this.#signal = signal;
    signal.addEventListener("abort", () => this.wake());
  }

  /**
   * Yields the state now and after each revision that changes it. After a compaction, and after an
   * error that it has given to `onError`, it reads the whole prefix again, within `timeoutMs`.
   */
  async *states(
    timeoutMs: number | undefined,
    onError: (error: Error) => void,
  ): AsyncGenerator<State, void> {
    const signal = this.#signal;
    while (!signal.aborted) {
      try {
        for await (const state of this.#readAndWatch(timeoutMs)) {
          if (signal.aborted) return;
          yield state;
          this.#handled = { revision: state.revision, size: state.entries.size };
          this.wake();
        }
      } catch (error) {
        if (signal.aborted || error instanceof CompactedError) continue;
        onError(error as Error);
        await sleep(RETRY_MS, signal);
      }
    }
  }

  /** Resolves when the cluster's present state, or a later one, has been handled. */
  async sync(options: CallOptions = {}): Promise<void> {
    const { header, kvs, count } = await read(this.#core, { ...this.#keys, ...NEWEST }, options);
    const lastPut = kvs[0]?.modRevision ?? 0;
    await this.until(() => {
      const { revision, size } = this.#handled;
      // From the last put on the copy has all present keys, and more only until it sees deletes.
      return revision >= header!.revision || (revision >= lastPut && size === count);
    }, options);
  }

  /** Waits for a condition, which is checked after each state and each `wake`. */
  async until(holds: () => boolean, options: CallOptions): Promise<void> {
    if (holds()) return;
    this.#signal.throwIfAborted();
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const check = (): void => {
      if (holds()) resolve();
      else if (this.#signal.aborted) reject(this.#signal.reason);
    };
    this.#waiters.add(check);
    await this.#core.wait(promise, options).finally(() => this.#waiters.delete(check));
  }

  wake(): void {
    for (const check of this.#waiters) check();
  }

  async *#readAndWatch(timeoutMs: number | undefined): AsyncGenerator<State, void> {
    const signal = this.#signal;
    const range = new PagedRange(this.#core, this.#keys, { signal, timeoutMs });
    const entries = new Map((await range.toArray()).map((entry) => [entry.key, entry]));
    yield { entries, revision: range.revision };
    const from = { signal, fromRevision: range.revision + 1 };
    for await (const events of new ResumingWatcher(this.#core, this.#keys, from).revisions()) {
      for (const { key, entry } of events) {
        if (entry === undefined) entries.delete(key);
        else entries.set(key, entry);
      }
      yield { entries, revision: events[0]!.revision };
    }
  }
}
