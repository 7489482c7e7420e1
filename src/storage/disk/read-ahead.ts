import { allocBytes, EMPTY_BYTES, viewBytes } from "../../common/base/index.ts";

/** The most bytes read ahead at once. Larger reads are hardly faster, and waste more if unused. */
const AHEAD_BYTES = 256 * 1024;
/** The default of `nearBytes`. */
const NEAR_BYTES = 64 * 1024;
/**
 * A buffer that has grown beyond this size is replaced at the next read from the file. Usual values
 * are shorter.
 */
const KEPT_BYTES_MAX = 2 * 1024 * 1024;

/**
 * Reads pages that are needed once. While the reads are sequential, it reads ahead more and more,
 * so that a walk over all pages takes few calls. All results share one piece of memory: each is
 * valid until the next call.
 */
export class ReadAhead {
  readonly #read: (bytes: Uint8Array, offset: number) => void;
  readonly #nearBytes: number;
  #memory: Uint8Array = EMPTY_BYTES;
  /** The part of the file that is in memory. */
  #start = 0;
  #end = 0;
  /** The last read. */
  #lastOffset = Number.POSITIVE_INFINITY;
  #lastLength = 0;
  #isSequential = false;
  /** How many bytes the next read fetches ahead if it is sequential. */
  #aheadBytes = 0;

  /**
   * `read` fills bytes from an offset of the file on. A read counts as sequential if it goes
   * forward, and begins at most `nearBytes` after the end of the last one.
   */
  constructor(read: (bytes: Uint8Array, offset: number) => void, nearBytes = NEAR_BYTES) {
    this.#read = read;
    this.#nearBytes = nearBytes;
  }

  /**
   * Returns a view of `length` bytes at `offset`, valid until the next call. `fileBytes` is the
   * size of the file, beyond which nothing is read ahead.
   */
  read(offset: number, length: number, fileBytes: number): Uint8Array {
    const step = offset - this.#lastOffset;
    if (step !== 0) this.#isSequential = step > 0 && step <= this.#lastLength + this.#nearBytes;
    if (!this.has(offset, length)) {
      const ahead = Math.min(this.#guess(), fileBytes - offset);
      if (ahead <= length || !this.tryToFill(offset, ahead)) this.#fill(offset, length);
    }
    this.#lastOffset = offset;
    this.#lastLength = length;
    return viewBytes(this.#memory, offset - this.#start, length);
  }

  /**
   * Reads bytes that nobody has asked for yet, and returns whether that has worked. A failure is no
   * error, because a bad sector may lie in a free page.
   */
  tryToFill(offset: number, length: number): boolean {
    try {
      this.#fill(offset, length);
      return true;
    } catch {
      this.#aheadBytes = 0;
      return false;
    }
  }

  /** Whether `read` would return these bytes from memory. */
  has(offset: number, length: number): boolean {
    return offset >= this.#start && offset + length <= this.#end;
  }

  /** Call this when the file has changed. */
  forget(): void {
    this.#end = this.#start;
  }

  /**
   * How many bytes will likely be needed at this offset. A caller reads one page to learn the
   * length of its overflow, and then asks for all of it. Most pages are as long as the last one.
   */
  #guess(): number {
    const doubled = Math.min(AHEAD_BYTES, this.#aheadBytes * 2 + 4096);
    this.#aheadBytes = this.#isSequential ? doubled : 0;
    const likely = this.#lastLength <= this.#nearBytes ? this.#lastLength : 0;
    return Math.max(this.#aheadBytes, likely);
  }

  #fill(offset: number, length: number): void {
    this.#end = this.#start;
    if (length > this.#memory.length || this.#memory.length > KEPT_BYTES_MAX) {
      this.#memory = allocBytes(Math.max(AHEAD_BYTES, length));
    }
    this.#read(viewBytes(this.#memory, 0, length), offset);
    this.#start = offset;
    this.#end = offset + length;
  }
}
