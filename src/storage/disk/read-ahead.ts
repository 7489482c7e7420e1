import { allocBytes, EMPTY_BYTES } from "../../common/base/index.ts";

/**
 * Bytes read at once at most. Larger reads are hardly faster, and cost more when they are not
 * needed.
 */
const AHEAD_BYTES = 256 * 1024;
/** A read counts as sequential when it begins at most so far after the last one. */
const NEAR_BYTES = 64 * 1024;

/**
 * Reads pages that are needed once. While the reads are sequential, it reads ahead more and more,
 * so that a walk over all pages takes few calls. All results share one piece of memory: each is
 * valid until the next call.
 */
export class ReadAhead {
  readonly #read: (bytes: Uint8Array, offset: number) => void;
  #memory: Uint8Array = EMPTY_BYTES;
  /** The part of the file that is in memory. */
  #start = 0;
  #end = 0;
  /** Where the last read ended, and how far the next one reads ahead if it is sequential. */
  #last = Number.POSITIVE_INFINITY;
  #aheadBytes = 0;

  /** `read` fills bytes from an offset of the file on. */
  constructor(read: (bytes: Uint8Array, offset: number) => void) {
    this.#read = read;
  }

  /** Reads from a file of `fileBytes` bytes. */
  read(offset: number, length: number, fileBytes: number): Uint8Array {
    if (offset < this.#start || offset + length > this.#end) {
      this.#fill(offset, Math.max(length, this.#pieceFrom(offset, fileBytes)));
    }
    this.#last = offset + length;
    return this.#memory.subarray(offset - this.#start, offset - this.#start + length);
  }

  /** Call this when the file has changed. */
  forget(): void {
    this.#end = this.#start;
  }

  #pieceFrom(offset: number, fileBytes: number): number {
    const gap = offset - this.#last;
    const isForward = gap >= 0 && gap <= NEAR_BYTES;
    this.#aheadBytes = isForward ? Math.min(AHEAD_BYTES, this.#aheadBytes * 2 + 4096) : 0;
    return Math.min(this.#aheadBytes, fileBytes - offset);
  }

  #fill(offset: number, length: number): void {
    this.#end = this.#start;
    if (length > this.#memory.length || this.#memory.length > 2 * AHEAD_BYTES) {
      this.#memory = allocBytes(Math.max(AHEAD_BYTES, length));
    }
    this.#read(this.#memory.subarray(0, length), offset);
    this.#start = offset;
    this.#end = offset + length;
  }
}
