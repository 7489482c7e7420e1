import { type Exchange, type Fields, inParts, PartWriter } from "../../grpc-and-json/index.ts";
import type { Problem } from "../calls/problem.ts";
import { whenTime } from "../calls/slices.ts";
import { jsonText } from "./json.ts";

const JSON_TYPE: Fields = { "Content-Type": "application/json" };
const UNSENT_BYTES_MAX = 1024 * 1024;

/**
 * Header fields of every response. They keep a browser from running a stored value, caching it, or
 * embedding it in a foreign page. The guard cannot refuse an embedding: over plain HTTP, no field
 * of the request reveals it.
 */
const SAFETY: Fields = {
  "Cache-Control": "no-store",
  "Content-Security-Policy": "sandbox; default-src 'none'",
  "Cross-Origin-Resource-Policy": "same-origin",
  "X-Content-Type-Options": "nosniff",
};

/** The response to one request: whole, or in parts at the pace of the client. */
export class Reply {
  readonly #exchange: Exchange;
  readonly #gone = new AbortController();
  #added: Fields | undefined;
  /** Undefined until a response in parts has begun. */
  #writer: PartWriter | undefined;
  #wake: (() => void) | undefined;

  constructor(exchange: Exchange) {
    this.#exchange = exchange;
    exchange.onGone = () => this.#abort();
  }

  /** Aborts when the client has gone. */
  get signal(): AbortSignal {
    return this.#gone.signal;
  }

  get hasBegun(): boolean {
    return this.#writer !== undefined;
  }

  /** Whether the client keeps up with the parts. */
  get hasCapacity(): boolean {
    return this.#writer?.hasCapacity ?? true;
  }

  /** Adds fields to the response, whatever its status will be. */
  add(fields: Fields | undefined): void {
    this.#added = this.#added === undefined ? fields : { ...this.#added, ...fields };
  }

  send(status: number, fields: Fields, body: string | Uint8Array): void {
    if (!this.signal.aborted) this.#exchange.respond(status, this.#with(fields), body);
  }

  json(value: object, fields: Fields = {}): void {
    this.send(200, { ...JSON_TYPE, ...fields }, `${jsonText(value)}\n`);
  }

  /** JSON of any length, whose texts are made while they are sent. */
  async jsonInParts(texts: Iterable<string>): Promise<void> {
    this.begin(JSON_TYPE);
    if (this.#exchange.method !== "HEAD") {
      await this.write(texts);
      this.interject("\n");
    }
    this.end();
  }

  fail(problem: Problem): void {
    if (this.hasBegun) return this.end();
    const fields = { "Content-Type": "application/problem+json", ...problem.fields };
    this.send(problem.status, fields, `${jsonText(problem.json)}\n`);
  }

  /** Begins a response with the status 200, whose body follows by `write` and `end`. */
  begin(fields: Fields): void {
    this.#writer = new PartWriter(this.#exchange);
    if (!this.signal.aborted) this.#exchange.begin(200, this.#with(fields));
  }

  /** Resolves when the texts are written, or the client has gone. Await it before the next call. */
  async write(texts: Iterable<string>): Promise<void> {
    const writer = this.#writer!;
    await whenTime(() => this.signal.aborted || writer.write(inParts(texts)));
    if (writer.isIdle) return;
    await new Promise<void>((resolve) => writer.finish((this.#wake = resolve)));
  }

  /**
   * Writes bytes, which the caller must not change afterwards. Resolves at once while less than
   * `UNSENT_BYTES_MAX` is buffered, and otherwise when the buffer has drained or the client has
   * gone.
   */
  async writeBytes(bytes: Uint8Array): Promise<void> {
    if (this.signal.aborted) return;
    this.#exchange.write(bytes);
    if (this.#exchange.bufferedBytes < UNSENT_BYTES_MAX) return;
    await new Promise<void>((resolve) => (this.#exchange.onDrain = this.#wake = resolve));
  }

  /** Writes a short text at once. No `write` may be under way. */
  interject(text: string): void {
    if (!this.signal.aborted) this.#exchange.write(text);
  }

  end(): void {
    if (!this.signal.aborted) this.#exchange.end();
  }

  /**
   * Ends the response when the client closes its sending side. For responses that never end by
   * themselves.
   */
  endAtHalfClose(): void {
    this.#exchange.onHalfClosed = () => {
      if (!this.hasBegun) this.begin({});
      this.end();
      this.#abort();
    };
  }

  #abort(): void {
    // A text as the reason avoids the default, which is an exception with a useless stack.
    this.#gone.abort("gone");
    this.#writer?.stop();
    this.#wake?.();
  }

  #with(fields: Fields): Fields {
    return { ...SAFETY, ...this.#added, ...fields };
  }
}
