import { every } from "../../common/timers/index.ts";
import { api, fail, type KeyRange } from "../../wire/proto/index.ts";
import { Watch, whyCanceled } from "../recipes/index.ts";
import { CompactedError } from "./api/errors.ts";
import type { Watcher, WatchEvent, WatchOptions } from "./api/watch.ts";
import { checkNames, checkNoMore, oneOf } from "./arguments.ts";
import type { Core, Lifetime } from "./core.ts";
import { eventOf } from "./entry.ts";
import { throwIfAborted } from "./failures.ts";
import { leavable } from "./leavable.ts";
import { read } from "./range.ts";

/**
 * The interval at which a watch asks for its progress. A watch without events thus keeps a recent
 * revision, and can resume even after a compaction.
 */
const PROGRESS_MS = 5_000;
const FILTERS = { put: [api.FILTER_TYPE.NODELETE], delete: [api.FILTER_TYPE.NOPUT] } as const;

export class ResumingWatcher implements Watcher {
  readonly ready: Promise<void>;
  readonly #core: Core;
  readonly #keys: KeyRange;
  readonly #options: WatchOptions;
  readonly #life: Lifetime;
  readonly #responses: AsyncGenerator<api.WatchResponse, void>;
  #isRead = false;

  constructor(core: Core, keys: KeyRange, options: WatchOptions) {
    checkNames(options, ["fromRevision", "previous", "only", "signal"]);
    oneOf(options.only ?? "put", "only", ["put", "delete"]);
    this.#core = core;
    this.#keys = keys;
    this.#options = options;
    this.#life = core.lifetime(options.signal, () => this.#responses.return());
    this.#responses = this.#follow();
    // The first response is the confirmation. If nobody awaits `ready`, the reader's loop throws
    // the failure.
    this.ready = this.#responses.next().then(() => throwIfAborted(options.signal));
    this.ready.catch(() => this.close());
  }

  [Symbol.asyncIterator](): AsyncGenerator<WatchEvent, void> {
    return leavable(this.#events(), this.#life.close);
  }

  revisions(extra?: unknown): AsyncGenerator<WatchEvent[], void> {
    checkNoMore(extra, "revisions");
    return leavable(this.#revisions(), this.#life.close);
  }

  async *#events(): AsyncGenerator<WatchEvent, void> {
    for await (const events of this.#revisions()) yield* events;
  }

  async *#revisions(): AsyncGenerator<WatchEvent[], void> {
    if (this.#isRead) throw new TypeError("a watcher can be read by one loop only");
    this.#isRead = true;
    try {
      await this.ready;
      for await (const { events } of this.#responses) {
        for (const batch of Map.groupBy(events.map(eventOf), (each) => each.revision).values()) {
          if (!this.#life.signal.aborted) yield batch;
        }
      }
      throwIfAborted(this.#options.signal);
    } finally {
      await this.close();
    }
  }

  close(): Promise<void> {
    return this.#life.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async *#follow(): AsyncGenerator<api.WatchResponse, void> {
    const { fromRevision, previous: prevKv, only } = this.#options;
    const { signal } = this.#life;
    let watch: Watch | undefined;
    const timer = every(PROGRESS_MS, () => watch?.requestProgress()).unref();
    try {
      const startRevision = fromRevision ?? (await this.#now()) + 1;
      const request = { ...this.#keys, startRevision, prevKv, filters: only ? FILTERS[only] : [] };
      watch = new Watch(this.#core.rpc, request, { signal, endsAfterRestore: true });
      for await (const response of watch) {
        if (response.canceled) throw cancellation(response);
        yield response;
      }
    } catch (error) {
      if (!signal.aborted) throw this.#core.failure(error);
    } finally {
      timer.stop();
    }
  }

  /**
   * The cluster's current revision, by a linearizable read. The watch's own member may lag, so that
   * member's revision would not do.
   */
  async #now(): Promise<number> {
    const limits = { signal: this.#life.signal, timeoutMs: Infinity };
    const answer = read(this.#core, { key: this.#keys.key, countOnly: true }, limits);
    this.#core.rpc.writes.holdFor(answer);
    return (await answer).header.revision;
  }
}

function cancellation(response: api.WatchResponse): Error {
  const { code, message } = fail("compacted");
  const { compactRevision, cancelReason } = response;
  return compactRevision > 0
    ? new CompactedError(cancelReason || message, code, compactRevision)
    : whyCanceled(response);
}
