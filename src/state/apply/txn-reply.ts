import { Writer } from "../../wire/proto/index.ts";
import type { Applied } from "./applied.ts";

/** Space that is reserved for the header: more than the longest ResponseHeader. */
const HEADER_SPACE_BYTES = 64;
/**
 * A reply is dropped if it is longer than the page file by more than this. Only a txn that reads
 * the same pairs several times can reach that length.
 */
const EXCESS_BYTES_MAX = 128 * 1024 * 1024;
/** The longest message of gRPC. */
const BYTES_MAX = 2 ** 31 - 1;

/**
 * The reply to a txn, in a buffer of its own, because other replies are made between its slices.
 * The header is known last and goes into space reserved before the fields: a reply can have a
 * hundred megabytes, and copying those would block the event loop.
 */
export class TxnReply {
  readonly #bytesMax: number;
  readonly #isWanted: () => boolean;
  #fields: Writer | undefined;

  /** `fileBytes` is the size of the page file. `isWanted` tells whether the client still waits. */
  constructor(fileBytes: number, isWanted: () => boolean = () => true) {
    this.#bytesMax = Math.min(fileBytes + EXCESS_BYTES_MAX, BYTES_MAX);
    this.#isWanted = isWanted;
    if (!isWanted()) return;
    this.#fields = new Writer(512);
    this.#fields.length = HEADER_SPACE_BYTES;
  }

  /** The writer for the fields after the header. Undefined once the reply is dropped. */
  get fields(): Writer | undefined {
    return this.#fields;
  }

  /** Drops the reply if it is too long or not wanted any more. Call this after each operation. */
  review(): void {
    if (this.#fields === undefined) return;
    if (this.#fields.length > this.#bytesMax || !this.#isWanted()) this.#fields = undefined;
  }

  /** Puts `header` before the fields, and returns the whole reply; undefined if it was dropped. */
  finish(header: Uint8Array): Applied | undefined {
    const message = this.#fields?.view().subarray(HEADER_SPACE_BYTES - header.length);
    message?.set(header);
    return message && { error: undefined, message, isOwned: true };
  }
}
