import { api, encodeMessage, type WatchCreateRequest } from "../../../wire/proto/index.ts";

/** The size at which a member with default flags splits responses for watches with `fragment`. */
const FRAGMENT_BYTES = 2 * 1024 * 1024;
/** An upper bound for the encoded size of an event, apart from its keys and values. */
const EVENT_OVERHEAD_BYTES = 128;

/** A response of a member, encoded once for all watchers that want the same parts of it. */
export class Update {
  readonly response: api.WatchResponse;
  /** No further events will come at or below this revision. */
  readonly revision: number;
  readonly #encoded = new Map<number, readonly Uint8Array[]>();

  constructor(response: api.WatchResponse) {
    this.response = response;
    this.revision = response.events.at(-1)?.kv.modRevision ?? response.header?.revision ?? 0;
  }

  /**
   * The responses with the events from a revision on, each without its `watch_id`. Their header
   * ends at the last event: the member's may be ahead of events that are still to come, as etcd's
   * is beyond 1,000 revisions, and a client that resumed after it would skip them.
   */
  messages(request: WatchCreateRequest, revision: number): readonly Uint8Array[] {
    const { events } = this.response;
    const first = events.findIndex(({ kv }) => kv.modRevision >= revision);
    if (first < 0) return [];
    const { noPut, noDelete, prevKv, fragment } = request;
    const variant = first * 16 + +noPut * 8 + +noDelete * 4 + +prevKv * 2 + +fragment;
    const known = this.#encoded.get(variant);
    if (known !== undefined) return known;
    const wanted = events
      .slice(first)
      .filter(({ type }) => !(type === api.EVENT_TYPE.PUT ? noPut : noDelete))
      .map((event) => (prevKv ? event : { type: event.type, kv: event.kv, prevKv: undefined }));
    const header = { ...this.response.header, revision: this.revision };
    const messages = split(wanted, fragment ? FRAGMENT_BYTES : Infinity).map((part, i, all) =>
      encodeMessage(api.WatchResponse, { header, events: part, fragment: i < all.length - 1 }),
    );
    this.#encoded.set(variant, messages);
    return messages;
  }
}

/** Fills each part up to the limit, but puts at least one event into it. */
function split(events: readonly api.Event[], bytesMax: number): api.Event[][] {
  const parts: api.Event[][] = [];
  let bytesLeft = 0;
  for (const event of events) {
    const bytes = EVENT_OVERHEAD_BYTES + bytesOf(event.kv) + bytesOf(event.prevKv);
    if (bytes > bytesLeft) {
      parts.push([]);
      bytesLeft = bytesMax;
    }
    parts.at(-1)!.push(event);
    bytesLeft -= bytes;
  }
  return parts;
}

const bytesOf = (pair?: api.KeyValue): number => (pair ? pair.key.length + pair.value.length : 0);
