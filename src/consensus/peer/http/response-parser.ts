/**
 * Parses the response of an HTTP/1.1 server while it arrives. It supports only what streams need.
 */
import { bytesToText } from "../../../common/base/index.ts";

export interface ResponseHead {
  readonly status: number;
  /** Names in lower case. */
  readonly fields: ReadonlyMap<string, string>;
}

export interface ResponseSink {
  head(head: ResponseHead): void;
  /** Called with each part of the body, as a view of the input. */
  body(bytes: Uint8Array): void;
  end(): void;
}

/** Longest head, and longest line before a chunk. */
const LINES_BYTES_MAX = 64 * 1024;
const LINE_FEED = 10;
const CARRIAGE_RETURN = 13;

type State = "head" | "chunkSize" | "chunk" | "chunkEnd" | "trailer" | "length" | "rest" | "done";

export class ResponseParser {
  readonly #sink: ResponseSink;
  #state: State = "head";
  /** The first part of an incomplete line. */
  #line = "";
  readonly #lines: string[] = [];
  #linesBytes = 0;
  #left = 0;

  constructor(sink: ResponseSink) {
    this.#sink = sink;
  }

  /** Parses input. Throws if it is not an HTTP response. Bytes after the end are ignored. */
  feed(bytes: Uint8Array): void {
    let at = 0;
    while (at < bytes.length && this.#state !== "done") {
      if (this.#state === "rest") return this.#sink.body(at === 0 ? bytes : bytes.subarray(at));
      const isBody = this.#state === "chunk" || this.#state === "length";
      at = isBody
        ? this.#feedBody(bytes, at)
        : this.#feedChunk(bytes, at) || this.#feedLine(bytes, at);
    }
  }

  /**
   * Takes a whole chunk of the usual form without making strings, and returns where it ends.
   * Returns 0 for any other input. Nearly each message of a peer arrives so.
   */
  #feedChunk(bytes: Uint8Array, from: number): number {
    if (this.#state !== "chunkSize" || this.#line !== "") return 0;
    let size = 0;
    let at = from;
    for (; at < bytes.length && at < from + 8 && hexDigit(bytes[at]!) >= 0; at++) {
      size = 16 * size + hexDigit(bytes[at]!);
    }
    const end = at + 2 + size;
    if (size === 0 || !isLineEnd(bytes, at) || !isLineEnd(bytes, end)) return 0;
    this.#sink.body(bytes.subarray(at + 2, end));
    return end + 2;
  }

  #feedBody(bytes: Uint8Array, at: number): number {
    const end = Math.min(bytes.length, at + this.#left);
    this.#left -= end - at;
    const isLast = this.#left === 0;
    const isChunk = this.#state === "chunk";
    if (isLast) this.#state = isChunk ? "chunkEnd" : "done";
    this.#sink.body(bytes.subarray(at, end));
    if (isLast && !isChunk) this.#sink.end();
    return end;
  }

  #feedLine(bytes: Uint8Array, at: number): number {
    const end = bytes.indexOf(LINE_FEED, at);
    const stop = end < 0 ? bytes.length : end;
    this.#linesBytes += stop - at;
    if (this.#linesBytes > LINES_BYTES_MAX) malformed("a head without end");
    // Each chunk has two short lines, for which a call of the decoder costs more than this loop.
    if (this.#state === "head") this.#line += bytesToText(bytes.subarray(at, stop));
    else for (let i = at; i < stop; i++) this.#line += String.fromCharCode(bytes[i]!);
    if (end < 0) return stop;
    const line = this.#line.endsWith("\r") ? this.#line.slice(0, -1) : this.#line;
    this.#line = "";
    this.#takeLine(line);
    return end + 1;
  }

  #takeLine(line: string): void {
    switch (this.#state) {
      case "head":
        if (line !== "") this.#lines.push(line);
        else this.#endHead();
        return;
      case "chunkSize":
        return this.#beginChunk(line);
      case "chunkEnd":
        if (line !== "") malformed("a chunk that is too long");
        this.#state = "chunkSize";
        return;
      default:
        if (line === "") this.#end();
    }
  }

  #endHead(): void {
    const [first = "", ...lines] = this.#lines.splice(0);
    this.#linesBytes = 0;
    const match = /^HTTP\/1\.[01] (\d{3})(?: |$)/.exec(first);
    if (match === null) malformed("no status line");
    const status = Number(match[1]);
    const fields = new Map<string, string>();
    for (const line of lines) {
      const colon = line.indexOf(":");
      if (colon <= 0) malformed("a field without a name");
      fields.set(line.slice(0, colon).toLowerCase(), line.slice(colon + 1).trim());
    }
    // After an interim response the real one follows.
    if (status < 200) return;
    this.#beginBody(status, fields);
    this.#sink.head({ status, fields });
    if (this.#isEmpty) this.#end();
  }

  #beginBody(status: number, fields: ReadonlyMap<string, string>): void {
    const length = fields.get("content-length");
    if (fields.get("transfer-encoding")?.toLowerCase() === "chunked") this.#state = "chunkSize";
    else if (status === 204 || status === 304) this.#state = "length";
    else if (length === undefined) this.#state = "rest";
    else {
      if (!/^\d{1,15}$/.test(length)) malformed("a bad length");
      this.#left = Number(length);
      this.#state = "length";
    }
  }

  get #isEmpty(): boolean {
    return this.#state === "length" && this.#left === 0;
  }

  #beginChunk(line: string): void {
    const size = /^([0-9a-fA-F]{1,12})[ \t]*(?:;.*)?$/.exec(line)?.[1];
    if (size === undefined) malformed("a bad chunk");
    this.#linesBytes = 0;
    this.#left = Number.parseInt(size, 16);
    this.#state = this.#left === 0 ? "trailer" : "chunk";
  }

  #end(): void {
    this.#state = "done";
    this.#sink.end();
  }
}

/** The value of a digit or a lower-case letter from a to f; -1 for other bytes. */
function hexDigit(byte: number): number {
  if (byte >= 0x30 && byte <= 0x39) return byte - 0x30;
  return byte >= 0x61 && byte <= 0x66 ? byte - 0x61 + 10 : -1;
}

function isLineEnd(bytes: Uint8Array, at: number): boolean {
  return at + 1 < bytes.length && bytes[at] === CARRIAGE_RETURN && bytes[at + 1] === LINE_FEED;
}

function malformed(what: string): never {
  throw new Error(`malformed HTTP response: ${what}`);
}
