import { filterBits, type EventFilter } from "./events.ts";
import type { WatchRange } from "./watcher-index.ts";
import type { WatchStream } from "./stream.ts";

/** The options with which a client creates a watch. Bytes are copied. */
export interface WatchRequestOptions extends EventFilter {
  /**
   * Key and range end as in the request. An empty range end means one key, and one zero byte all
   * keys from `key` on.
   */
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  /** The first revision that the client wants; 0 for the next one. Not negative. */
  readonly startRevision: number;
  /** 0: the stream chooses an id. */
  readonly watchId: bigint;
  readonly fragment: boolean;
  readonly progressNotify: boolean;
}

/**
 * One watch of a stream.
 *
 *   synced     it has every published revision; `publish` finds it in the index
 *   behind     it needs published revisions from `next` on, read from the history
 *   cancelled  it gets nothing any more
 */
export class Watcher {
  readonly stream: WatchStream;
  readonly id: bigint;
  readonly range: WatchRange;
  readonly startRevision: number;
  readonly filter: number;
  readonly wantsPrevious: boolean;
  readonly fragment: boolean;
  readonly progressNotify: boolean;
  state: "synced" | "behind" | "cancelled";
  /**
   * The watcher needs no revision below this one. For a watcher that is behind, this is the next
   * revision to read from the history. For a synced watcher it is only a lower bound: `publish`
   * does not advance it.
   */
  next: number;
  /** Whether nothing was sent since the last periodic progress notices. */
  isIdle = true;

  constructor(
    stream: WatchStream,
    id: bigint,
    range: WatchRange,
    options: WatchRequestOptions,
    published: number,
  ) {
    this.stream = stream;
    this.id = id;
    this.range = range;
    this.startRevision = options.startRevision;
    this.filter = filterBits(options);
    this.wantsPrevious = options.prevKv;
    this.fragment = options.fragment;
    this.progressNotify = options.progressNotify;
    this.next = options.startRevision === 0 ? published + 1 : options.startRevision;
    this.state = this.next > published ? "synced" : "behind";
  }
}
