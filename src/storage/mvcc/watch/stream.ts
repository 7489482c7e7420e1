import type { EventBatch } from "./events.ts";
import { watchRange } from "./watcher-index.ts";
import type { WatchHub } from "./hub.ts";
import { Watcher, type WatchRequestOptions } from "./watcher.ts";

/**
 * Takes the responses of a stream. Each method returns whether there is capacity for more. After
 * `false` the stream sends nothing until `WatchStream.drained()` is called, except the rest of one
 * pass over the history. When a method calls `drained()` itself, its return value counts.
 */
export interface WatchSink {
  /**
   * Sends events in order; `revision` is for the header. The batch is shared and must not be kept.
   */
  events(watcher: Watcher, revision: number, batch: EventBatch): boolean;
  /** The watcher's next revision is compacted, and the watcher is cancelled. */
  compacted(watcher: Watcher, compactedRevision: number): boolean;
  /**
   * The watcher has everything up to `revision`. Without a watcher: all watchers of the stream do.
   */
  progress(watcher: Watcher | undefined, revision: number): boolean;
}

/** Why a watch was not created. */
export type WatchRefusal = "empty range" | "duplicate id";

/**
 * The watches of one client stream. They share the order of responses and the stream's capacity.
 */
export class WatchStream {
  readonly #hub: WatchHub;
  readonly #sink: WatchSink;
  readonly #watchers = new Map<bigint, Watcher>();
  /**
   * Ids of watches that a compaction cancelled. As in etcd, such an id stays taken until the client
   * cancels the watch, too, and that request is answered: a client may be waiting for the answer.
   */
  readonly #ended = new Set<bigint>();
  #nextId = 0n;
  /** Whether the sink takes more. */
  hasCapacity = true;
  /** Watchers that are behind. */
  behind = 0;
  /** Watchers that are behind and wait for capacity in the stream. Only their position is kept. */
  readonly parked = new Set<Watcher>();

  constructor(hub: WatchHub, sink: WatchSink) {
    this.#hub = hub;
    this.#sink = sink;
  }

  /**
   * Adds a watch. Its first events come with the next `publish` or `catchUp`, so a reply that is
   * sent right after this call comes first.
   */
  create(options: WatchRequestOptions): Watcher | WatchRefusal {
    const range = watchRange(options.key, options.rangeEnd);
    if (range === undefined) return "empty range";
    if (options.watchId !== 0n && this.#isTaken(options.watchId)) return "duplicate id";
    const id = options.watchId === 0n ? this.#freeId() : options.watchId;
    const watcher = new Watcher(this, id, range, options, this.#hub.revision);
    this.#watchers.set(id, watcher);
    this.#hub.addWatcher(watcher);
    return watcher;
  }

  /** Returns false when the stream has no such watch. */
  cancel(id: bigint): boolean {
    const watcher = this.#watchers.get(id);
    if (watcher === undefined) return this.#ended.delete(id);
    this.#watchers.delete(id);
    this.#hub.removeWatcher(watcher);
    return true;
  }

  #isTaken(id: bigint): boolean {
    return this.#watchers.has(id) || this.#ended.has(id);
  }

  /**
   * Sends a progress notice if every watcher of the stream has everything. Otherwise sends none, as
   * for a client that does not read.
   */
  requestProgress(): void {
    if (!this.hasCapacity || this.#watchers.size === 0 || this.behind > 0) return;
    for (const watcher of this.#watchers.values()) {
      if (watcher.startRevision > this.#hub.revision) return;
      this.#hub.sendNow(watcher);
    }
    if (!this.hasCapacity || this.behind > 0) return;
    this.hasCapacity = this.#sink.progress(undefined, this.#hub.revision);
  }

  /** Sends the periodic progress notices, to watchers that got nothing since the last ones. */
  noticeIdle(): void {
    for (const watcher of this.#watchers.values()) {
      if (!watcher.progressNotify) continue;
      this.#hub.sendNow(watcher);
      if (watcher.isIdle && this.hasCapacity && this.#isCurrent(watcher)) {
        this.hasCapacity = this.#sink.progress(watcher, this.#hub.revision);
      }
      watcher.isIdle = true;
    }
  }

  /** Call this when the sink has capacity again. */
  drained(): void {
    this.hasCapacity = true;
    const waiting = [...this.parked];
    this.parked.clear();
    for (const watcher of waiting) this.#hub.queue(watcher);
  }

  /** Ends all watches. */
  close(): void {
    for (const watcher of this.#watchers.values()) this.#hub.removeWatcher(watcher);
    this.#watchers.clear();
    this.#hub.streamClosed(this);
  }

  /** For the hub. */
  watchers(): Iterable<Watcher> {
    return this.#watchers.values();
  }

  /** For the hub: sends events. */
  deliver(watcher: Watcher, revision: number, batch: EventBatch): void {
    const hadCapacity = this.hasCapacity;
    watcher.isIdle = false;
    this.hasCapacity = this.#sink.events(watcher, revision, batch);
    if (this.hasCapacity && !hadCapacity) this.drained();
  }

  /**
   * For the hub: cancels a watch whose next revision is compacted. The stream must have capacity.
   */
  endCompacted(watcher: Watcher, compactedRevision: number): void {
    this.cancel(watcher.id);
    this.#ended.add(watcher.id);
    this.hasCapacity = this.#sink.compacted(watcher, compactedRevision);
  }

  #isCurrent(watcher: Watcher): boolean {
    return watcher.state === "synced" && watcher.startRevision <= this.#hub.revision;
  }

  #freeId(): bigint {
    while (this.#isTaken(this.#nextId)) this.#nextId++;
    return this.#nextId++;
  }
}
