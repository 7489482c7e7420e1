import { concatBytes } from "../../../common/base/index.ts";
import { api } from "../../../wire/proto/index.ts";
import type { Place } from "./side.ts";

/** What a mirror copies, and how. */
export interface Settings {
  readonly source: Place;
  readonly destination: Place;
  /** Changes up to this revision of the source are not copied; 0 copies all keys. */
  readonly afterRevision: number;
  /** The most changes in one transaction. */
  readonly opsMax: number;
  readonly prunes: boolean;
  readonly skipsLeased: boolean;
  /** Ends after the first comparison. */
  readonly isOnce: boolean;
}

/** A put at the destination or, without a value, a deletion. */
export interface Change {
  readonly key: Uint8Array;
  readonly value?: Uint8Array;
  /** The source's revision of the change; 0 for a key that is pruned. */
  readonly revision: number;
}

/** The destination's name for a key of the source. */
export function renamed(key: Uint8Array, { source, destination }: Settings): Uint8Array {
  return concatBytes([destination.prefix, key.subarray(source.prefix.length)]);
}

/** Whether the mirror treats the pair as absent. */
export function isSkipped(pair: api.KeyValue, { skipsLeased }: Settings): boolean {
  return skipsLeased && pair.lease !== 0n;
}

/** What an event does to the keys that are not skipped. With `skipsLeased` it needs `prevKv`. */
export function effectOf(event: api.Event, settings: Settings): "put" | "delete" | "none" {
  const isPut = event.type === api.EVENT_TYPE.PUT;
  if (isPut && !isSkipped(event.kv, settings)) return "put";
  if (isPut && event.kv.version === 1) return "none";
  return event.prevKv !== undefined && isSkipped(event.prevKv, settings) ? "none" : "delete";
}

/** The changes of one transaction. */
export class Batch {
  readonly #max: { readonly ops: number; readonly bytes: number };
  readonly #changes: Change[] = [];
  #bytes = 0;

  constructor(max: { readonly ops: number; readonly bytes: number }) {
    this.#max = max;
  }

  get isFull(): boolean {
    return this.#changes.length >= this.#max.ops || this.#bytes >= this.#max.bytes;
  }

  add(change: Change): void {
    this.#changes.push(change);
    this.#bytes += change.key.length + (change.value?.length ?? 0);
  }

  take(): Change[] {
    this.#bytes = 0;
    return this.#changes.splice(0);
  }
}
