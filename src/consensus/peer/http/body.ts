import type { IncomingMessage } from "node:http";
import { concatBytes, EMPTY_BYTES } from "../../../common/base/index.ts";
import { after } from "../../../common/timers/index.ts";

/** Reads the body of a request. Bytes that are not read stay in the socket. */
export class Body {
  readonly #request: IncomingMessage;
  readonly #timeoutMs: number;
  /** Bytes that were received and not read yet. */
  #left: Uint8Array = EMPTY_BYTES;
  #end: "open" | "whole" | Error = "open";
  #wake = (): void => {};

  /** `timeoutMs` is the limit for each next part (etcd: `ConnReadTimeout` of the listener). */
  constructor(request: IncomingMessage, timeoutMs: number) {
    this.#request = request;
    this.#timeoutMs = timeoutMs;
    request.on("data", (chunk: Buffer) => {
      this.#left = this.#left.length === 0 ? chunk : concatBytes([this.#left, chunk]);
      request.pause();
      this.#wake();
    });
    request.on("end", () => this.#ended("whole"));
    request.on("close", () => this.#ended(new Error("unexpected EOF")));
    request.on("error", (error: NodeJS.ErrnoException) => {
      this.#ended(error.code === "ECONNRESET" ? new Error("unexpected EOF") : error);
    });
    request.pause();
  }

  #ended(how: "whole" | Error): void {
    if (this.#end === "open") this.#end = how;
    this.#wake();
  }

  /**
   * Returns the next part; undefined at the end. Throws if the body ends early, or after the
   * timeout.
   */
  async next(): Promise<Uint8Array | undefined> {
    if (this.#left.length === 0 && this.#end === "open") await this.#more();
    const bytes = this.#left;
    this.#left = EMPTY_BYTES;
    if (bytes.length > 0) return bytes;
    if (this.#end instanceof Error) throw this.#end;
    return undefined;
  }

  #more(): Promise<void> {
    return new Promise((resolve) => {
      const timer = after(this.#timeoutMs, () => this.#ended(new Error("i/o timeout")));
      this.#wake = () => {
        timer.stop();
        this.#wake = () => {};
        resolve();
      };
      this.#request.resume();
    });
  }

  /**
   * Returns a copy of exactly `length` bytes. Throws `EOF` if there are none, and `unexpected EOF`
   * if there are fewer.
   */
  async exactly(length: number): Promise<Uint8Array> {
    const parts: Uint8Array[] = [];
    let missing = length;
    while (missing > 0) {
      const bytes = await this.next();
      if (bytes === undefined) throw new Error(parts.length === 0 ? "EOF" : "unexpected EOF");
      parts.push(bytes.subarray(0, missing));
      this.#left = bytes.subarray(Math.min(missing, bytes.length));
      missing -= Math.min(missing, bytes.length);
    }
    return concatBytes(parts);
  }

  /** Returns the whole body; undefined if it is longer than `bytesMax`. Throws as `next` does. */
  async whole(bytesMax: number): Promise<Uint8Array | undefined> {
    const parts: Uint8Array[] = [];
    let length = 0;
    for (let bytes = await this.next(); bytes !== undefined; bytes = await this.next()) {
      length += bytes.length;
      if (length > bytesMax) return undefined;
      parts.push(bytes);
    }
    return concatBytes(parts);
  }
}
