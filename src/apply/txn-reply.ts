import { Writer } from "../proto/index.ts";
import type { Applied } from "./applied.ts";

/** More than the longest ResponseHeader. */
const HEADER_ROOM_BYTES = 64;

/**
 * The reply to a txn, in a buffer of its own, because other replies are made between its slices.
 * The header is known last and goes into room before the fields: a reply can have a hundred
 * megabytes, and a copy of those would hold the event loop.
 */
export class TxnReply {
  /** Takes the fields after the header. */
  readonly fields = new Writer(512);

  constructor() {
    this.fields.length = HEADER_ROOM_BYTES;
  }

  finish(header: Uint8Array): Applied {
    const message = this.fields.view().subarray(HEADER_ROOM_BYTES - header.length);
    message.set(header);
    return { error: undefined, message, isOwned: true };
  }
}
