import { trimEnd } from "../../common/base/index.ts";
import { type BodyLength, parseFields } from "./head.ts";

/**
 * The longest line of a chunked body's framing: a chunk's size with its extensions, or a trailer
 * field. The line end counts.
 */
const LINE_BYTES_MAX = 4096;
/**
 * The most framing bytes of a chunked body, beyond an allowance for each chunk. No ordinary client
 * sends more.
 */
const EXCESS_BYTES_MAX = 16 * 1024;
const EXCESS_BYTES_PER_CHUNK = 16;
/** Most digits of a chunk's length. A longer number is larger than any body. */
const SIZE_DIGITS_MAX = 16;

const LF = 0x0a;

/** The part of a chunked body that the next byte belongs to. */
type Place = "size" | "data" | "data end" | "trailer";

/**
 * Finds the end of a body, and the data in its chunks. The bytes may come in pieces of any size.
 */
export class BodyReader {
  readonly #isChunked: boolean;
  readonly #onData: (bytes: Uint8Array) => void;
  #place: Place = "data";
  /** Bytes left of the body, or of the chunk. */
  #left: number;
  #line = "";
  #excess = 0;
  readonly #trailer: string[] = [];
  isDone = false;
  /** Why the body is malformed, in the words of Go's library. */
  problem: string | undefined;

  /** `onData` is called with views of the bytes given to `read`. */
  constructor(length: BodyLength, onData: (bytes: Uint8Array) => void) {
    this.#isChunked = length === "chunked";
    this.#onData = onData;
    this.#left = length === "chunked" ? 0 : length;
    if (length === "chunked") this.#place = "size";
    else this.isDone = length === 0;
  }

  /**
   * Reads `bytes` from `from` on. Returns the offset at which it stopped: at the end of the body,
   * at a `problem`, or at the end of `bytes`.
   */
  read(bytes: Uint8Array, from: number): number {
    let at = from;
    while (at < bytes.length && !this.isDone && this.problem === undefined) {
      at = this.#place === "data" ? this.#readData(bytes, at) : this.#readLine(bytes, at);
    }
    return at;
  }

  #readData(bytes: Uint8Array, from: number): number {
    const end = Math.min(bytes.length, from + this.#left);
    this.#left -= end - from;
    if (this.#left === 0) {
      if (this.#isChunked) this.#place = "data end";
      else this.isDone = true;
    }
    this.#onData(bytes.subarray(from, end));
    return end;
  }

  #readLine(bytes: Uint8Array, from: number): number {
    for (let at = from; at < bytes.length; at++) {
      this.#line += String.fromCharCode(bytes[at]!);
      if (this.#place === "data end" ? this.#line.length === 2 : bytes[at] === LF) {
        const line = this.#line;
        this.#line = "";
        this.#endLine(line);
        return at + 1;
      }
      if (this.#line.length >= LINE_BYTES_MAX) {
        this.problem = "header line too long";
        return at + 1;
      }
    }
    return bytes.length;
  }

  #endLine(line: string): void {
    this.#excess += line.length;
    if (this.#excess > EXCESS_BYTES_MAX) {
      this.problem = "chunked encoding contains too much non-data";
    } else if (this.#place === "trailer") {
      this.#readTrailer(line);
    } else if (this.#place === "data end") {
      if (line === "\r\n") this.#place = "size";
      else this.problem = "malformed chunked encoding";
    } else this.#beginChunk(line);
  }

  /**
   * Reads one line of the trailer, whose fields are checked and dropped. The empty line that ends
   * the body must be CRLF: a bare LF is an error.
   */
  #readTrailer(line: string): void {
    const field = line.replace(/\r?\n$/, "");
    if (field !== "") this.#trailer.push(field);
    else if (line === "\r\n" && parseFields(this.#trailer) !== undefined) this.isDone = true;
    else this.problem = "malformed MIME header";
  }

  /**
   * Parses the size line of a chunk as strictly as Go's `net/http/internal/chunked.go`: if a proxy
   * read a line differently, it would see different requests. Blanks after the size are allowed
   * only at the end of the line.
   */
  #beginChunk(line: string): void {
    const size = trimEnd(line.slice(0, -2), " \t").split(";", 1)[0]!;
    const firstReturn = line.indexOf("\r");
    if (firstReturn < 0) this.problem = "chunked line ends with bare LF";
    else if (firstReturn !== line.length - 2) this.problem = "invalid CR in chunked line";
    else if (size === "") this.problem = "empty hex number for chunk length";
    else if (!/^[0-9a-fA-F]+$/.test(size)) this.problem = "invalid byte in chunk length";
    else if (size.length > SIZE_DIGITS_MAX) this.problem = "http chunk length too large";
    else {
      this.#left = Number.parseInt(size, 16);
      this.#place = this.#left === 0 ? "trailer" : "data";
      const fair = EXCESS_BYTES_PER_CHUNK + 2 * this.#left;
      this.#excess = Math.max(0, this.#excess - fair);
    }
  }
}
