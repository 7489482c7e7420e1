import { concatBytes, EMPTY_BYTES, textToBytes } from "../../common/base/index.ts";
import type { RequestHead } from "./head.ts";
import { type Fields, responseHead } from "./response.ts";

/** The part of a connection that its request uses. */
export interface RequestPorts {
  readonly date: string;
  /** Part of the request's body was not received yet. */
  readonly isReading: boolean;
  /** Bytes of output that were not sent yet. */
  readonly bufferedBytes: number;
  write(bytes: Uint8Array): void;
  resumed(): void;
  answered(closes: boolean): void;
  takeOver(): Uint8Array;
}

const CRLF = textToBytes("\r\n");
const LAST_CHUNK = textToBytes("0\r\n\r\n");
const CONTINUE = textToBytes("HTTP/1.1 100 Continue\r\n\r\n");

/** One request and its answer. Set the callbacks within `onRequest`. */
export class Http1Request {
  readonly head: RequestHead;
  readonly #connection: RequestPorts;
  #closes: boolean;
  #isChunked = false;
  #isOpen = true;
  isPaused = false;
  /** Whether the head of an answer in parts was written. */
  hasBegun = false;
  /** The handler sets this if the answer may take any time, as that of a watch does. */
  isLongLived = false;
  /** Called with each part of the body. The bytes do not change afterwards. */
  onData: (bytes: Uint8Array) => void = () => {};
  /** Called at the end of the body. `problem` says why the body is incomplete or malformed. */
  onEnd: (problem: string | undefined) => void = () => {};
  /** The output that waited has been sent. */
  onDrain: () => void = () => {};
  /** The client has ended its half of the connection: it waits for the answer, or it is gone. */
  onHalfClosed: () => void = () => {};
  /** The connection was lost before the answer was complete. */
  onGone: () => void = () => {};

  constructor(head: RequestHead, connection: RequestPorts) {
    this.head = head;
    this.#connection = connection;
    this.#closes = head.closes;
  }

  get bufferedBytes(): number {
    return this.#connection.bufferedBytes;
  }

  /** False once the whole answer is written, or the connection is lost. */
  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Asks for the body if the client waits for that (`Expect: 100-continue`). */
  read(): void {
    if (this.head.expects === "continue") this.#connection.write(CONTINUE);
  }

  /** Leaves further input of the connection unread until `resume`. */
  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    this.isPaused = false;
    this.#connection.resumed();
  }

  /**
   * Sends the whole answer, without the body for a HEAD request. Does nothing if the request is
   * over.
   */
  respond(status: number, fields: Fields, body: Uint8Array): void {
    if (!this.#isOpen) return;
    const head = this.#head(status, fields, body.length);
    this.#connection.write(this.#hasBody ? concatBytes([head, body]) : head);
    this.#end();
  }

  /** Begins an answer in parts. Call `write` for each part, then `end`. */
  begin(status: number, fields: Fields): void {
    if (!this.#isOpen) return;
    this.hasBegun = true;
    this.#isChunked = this.head.minor > 0 && this.#hasBody;
    // HTTP/1.0 has no chunks: the end of the connection ends the answer.
    if (this.head.minor === 0) this.#closes = true;
    this.#connection.write(this.#head(status, fields, undefined));
  }

  write(part: Uint8Array): void {
    if (!this.#isOpen || part.length === 0 || !this.#hasBody) return;
    if (!this.#isChunked) return this.#connection.write(part);
    this.#connection.write(textToBytes(`${part.length.toString(16)}\r\n`));
    this.#connection.write(part);
    this.#connection.write(CRLF);
  }

  end(): void {
    if (!this.#isOpen) return;
    this.#connection.write(this.#isChunked ? LAST_CHUNK : EMPTY_BYTES);
    this.#end();
  }

  /** Aborts an answer in parts, so that the client sees that it is incomplete. */
  cut(): void {
    this.closeAfter();
    if (this.#isOpen) this.#end();
  }

  /** Closes the connection after this answer. */
  closeAfter(): void {
    this.#closes = true;
  }

  /**
   * Gives the connection to another protocol. Returns the bytes of that protocol that have already
   * arrived.
   */
  takeOver(): Uint8Array {
    this.#isOpen = false;
    return this.#connection.takeOver();
  }

  lost(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.onGone();
  }

  get #hasBody(): boolean {
    return this.head.method !== "HEAD";
  }

  #head(status: number, fields: Fields, length: number | undefined): Uint8Array {
    const { minor } = this.head;
    const { date, isReading } = this.#connection;
    if (isReading) this.#closes = true;
    const isChunked = this.#isChunked;
    const connection = this.#connectionField(length !== undefined);
    return textToBytes(
      responseHead({ status, fields, date, minor, length, isChunked, connection }),
    );
  }

  /**
   * The value of the `Connection` field; undefined if the default of the client's HTTP version
   * already says whether the connection stays open.
   */
  #connectionField(hasLength: boolean): "close" | "keep-alive" | undefined {
    const isOld = this.head.minor === 0;
    if (this.#closes) return isOld ? undefined : "close";
    return isOld && hasLength ? "keep-alive" : undefined;
  }

  #end(): void {
    this.#isOpen = false;
    this.#connection.answered(this.#closes);
  }
}
