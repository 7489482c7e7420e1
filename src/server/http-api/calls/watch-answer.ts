import { EMPTY_BYTES } from "../../../common/base/index.ts";
import { decodeReply, throwUndecodable } from "../../../client/core/index.ts";
import { WATCH } from "../../../client/recipes/index.ts";
import type { Message } from "../../../wire/grpc/index.ts";
import { api, decodeMessage } from "../../../wire/proto/index.ts";
import { fieldsOf, visitInSlices } from "./slices.ts";

const EVENTS_FIELD = 11;
const EVENT = { path: WATCH.path, response: api.Event };

/**
 * A response of a watch whose events stay encoded until they are written. One revision may delete a
 * million keys. Decoded, these events would take many times their size on the heap, for each client
 * that stops reading.
 */
export interface WatchAnswer extends api.WatchResponse {
  /** Only the last event, which tells `Watch` how far it has come. */
  events: api.Event[];
  allEvents(): Generator<api.Event>;
}

/**
 * Decodes a watch response, but of its events only the last. Rejects with `BadReply` if it is
 * malformed; `allEvents` throws that for a malformed earlier event.
 */
export async function decodeWatchAnswer(message: Message): Promise<WatchAnswer> {
  const answer = decodeMessage(api.WatchResponse, EMPTY_BYTES);
  let last: Uint8Array = EMPTY_BYTES;
  await visitInSlices(message, ({ number, field }) => {
    if (number === EVENTS_FIELD) last = field;
    else decodeMessage(api.WatchResponse, field, answer);
  }).catch((error: unknown) => throwUndecodable(WATCH, error));
  const { events } = decodeReply(WATCH, last);
  return { ...answer, events, allEvents: () => eventsOf(message) };
}

function* eventsOf(message: Message): Generator<api.Event> {
  for (const { number, payload } of fieldsOf(message)) {
    if (number === EVENTS_FIELD) yield decodeReply(EVENT, payload);
  }
}
