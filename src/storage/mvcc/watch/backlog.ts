import { EventBuffer } from "./catch-up.ts";
import type { EventBatch, WatchEvent } from "./events.ts";
import type { Watcher } from "./watcher.ts";

/** A longer backlog is dropped: its watchers read the history. */
const BACKLOG_BYTES_MAX = 1024 * 1024;

/**
 * Published events that are still to be sent to a large group, in one response to each watcher. It
 * is sent in slices; events that are published meanwhile gather in the group's next backlog.
 */
export class Backlog {
  /** The revision of the first event. */
  readonly first: number;
  /** The backlog covers the revisions from `first` up to, not including, this one. */
  end: number;
  readonly #buffer: EventBuffer;
  #bytes = 0;
  #isWhole = true;
  #missed = false;
  eventCount = 0;

  constructor(first: number) {
    this.first = first;
    this.end = first + 1;
    this.#buffer = new EventBuffer(first);
  }

  /**
   * Whether the backlog has kept all its events. It has not once they exceed `BACKLOG_BYTES_MAX`,
   * or the revisions of one response; then its watchers must read them from the history.
   */
  get isWhole(): boolean {
    return this.#isWhole;
  }

  /**
   * Whether the previous pair of some event could not be read without waiting for the disk. Then
   * watchers that want previous pairs must read these events from the history.
   */
  get missed(): boolean {
    return this.#missed;
  }

  /** Adds the events of the next revision. */
  add(revision: number, events: readonly WatchEvent[], { missed }: { missed: boolean }): void {
    this.end = revision + 1;
    this.#missed ||= missed;
    for (const event of events) this.#addOne(event);
  }

  #addOne(event: WatchEvent): void {
    this.eventCount++;
    this.#bytes += event.withPrevious.length;
    this.#isWhole &&= this.#bytes <= BACKLOG_BYTES_MAX && this.#buffer.takes(event.revision);
    if (this.#isWhole) this.#buffer.add(event);
  }

  /** The events for a watcher; null when there are none for it. */
  batchOf(watcher: Watcher): EventBatch | null {
    return this.#buffer.batchOf(watcher);
  }
}
