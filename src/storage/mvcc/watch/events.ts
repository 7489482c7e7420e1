import { Arena } from "../../../common/base/index.ts";
import { encodeEventField, type StoredEvent, withPreviousPair } from "../../../wire/proto/index.ts";

/** Which events a watcher does not want, and whether it wants the pairs before them. */
export interface EventFilter {
  readonly noPut: boolean;
  readonly noDelete: boolean;
  readonly prevKv: boolean;
}

const NO_PUT = 1;
const NO_DELETE = 2;
const PREV_KV = 4;

/**
 * The filter as a small number. Watchers of the same keys and with the same filter get equal
 * responses.
 */
export function filterBits(filter: EventFilter): number {
  return (
    (filter.noPut ? NO_PUT : 0) | (filter.noDelete ? NO_DELETE : 0) | (filter.prevKv ? PREV_KV : 0)
  );
}

/**
 * Memory for encoded events. They are soon copied into responses, and then its chunks are freed.
 */
const arena = new Arena();

/** One event, encoded once for all its watchers: a field of a WatchResponse. */
export class WatchEvent {
  readonly revision: number;
  readonly isDelete: boolean;
  readonly plain: Uint8Array;
  /** The event with the previous pair. The same as `plain` until a pair is added. */
  withPrevious: Uint8Array;
  readonly #alloc: (length: number) => Uint8Array;

  constructor(stored: StoredEvent, memory: Pick<Arena, "alloc"> = arena) {
    this.#alloc = (length) => memory.alloc(length);
    this.revision = stored.revision;
    this.isDelete = stored.isDelete;
    this.plain = encodeEventField(stored, this.#alloc);
    this.withPrevious = this.plain;
  }

  addPrevious(pair: Uint8Array | undefined): void {
    if (pair !== undefined) this.withPrevious = withPreviousPair(this.plain, pair, this.#alloc);
  }
}

/** The events of one response, in order. */
export interface EventBatch {
  /** Each a field of a WatchResponse. */
  readonly fields: readonly Uint8Array[];
  readonly byteLength: number;
}

/** The same events for every filter. Each batch is made when it is first needed. */
export class Batches {
  readonly #events: readonly WatchEvent[];
  readonly #byFilter: (EventBatch | null | undefined)[] = [];

  constructor(events: readonly WatchEvent[]) {
    this.#events = events;
  }

  /** The events that pass `filter`, a result of `filterBits`; null if none does. */
  of(filter: number): EventBatch | null {
    const made = this.#byFilter[filter];
    if (made !== undefined) return made;
    const batch = select(this.#events, filter);
    this.#byFilter[filter] = batch;
    return batch;
  }
}

function select(events: readonly WatchEvent[], filter: number): EventBatch | null {
  const fields: Uint8Array[] = [];
  let byteLength = 0;
  for (const event of events) {
    if ((filter & (event.isDelete ? NO_DELETE : NO_PUT)) !== 0) continue;
    const field = (filter & PREV_KV) !== 0 ? event.withPrevious : event.plain;
    fields.push(field);
    byteLength += field.length;
  }
  return fields.length === 0 ? null : { fields, byteLength };
}
