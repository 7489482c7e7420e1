import { bytesToKey, concatBytes, EMPTY_BYTES, textToBytes } from "../../common/base/index.ts";
import { BodyReader } from "./body.ts";
import {
  BAD_REQUEST,
  HEAD_TOO_LONG,
  parseHead,
  parseRequestLine,
  type Refusal,
  type RequestHead,
  type RequestLine,
} from "./head.ts";
import { Http1Request, type RequestPorts } from "./request.ts";
import { refusalText } from "./response.ts";

/** Longest head: the first line of a request and all its fields. */
const HEAD_BYTES_MAX = 64 * 1024;

/**
 * When more output than this is unsent, the handler may stop writing, so it gets `onDrain` once the
 * output is sent.
 */
const FULL_BYTES = 64 * 1024;

const LF = 0x0a;
const CR = 0x0d;
/** The most line-end bytes that are skipped after a POST request. Go's server accepts as many. */
const STRAY_BYTES_MAX = 4;

export interface Http1Options {
  /** Called with a request when its head is complete. */
  readonly onRequest: (request: Http1Request) => void;
  /** Called when there is output to take or input to step through again, or the connection has ended. */
  readonly wantsFlush: () => void;
  /** The current time in the format of the `Date` field. */
  readonly date: () => string;
  /** Bytes that were given to the socket and not sent yet. */
  readonly unsentBytes: () => number;
}

/**
 * The server's end of an HTTP/1 connection as a state machine over bytes. It serves one request at
 * a time: what the client sends meanwhile is kept unread until the answer has been sent. So the
 * owner of the socket must stop reading while `isFull`.
 */
export class Http1Connection implements RequestPorts {
  readonly #options: Http1Options;
  /** Bytes that were received and not parsed yet. In the first chunk, parsing has reached `#at`. */
  #input: Uint8Array[] = [];
  #at = 0;
  /** The line that is being received. */
  #line = "";
  #first: RequestLine | undefined;
  #lines: string[] = [];
  #headBytes = 0;
  /**
   * Line ends that may still be skipped before the next head: old clients send some after a body.
   */
  #strayBytes = 0;
  #request: Http1Request | undefined;
  #body: BodyReader | undefined;
  /** The last answer is complete, and part of it is not sent yet. */
  #isLeaving = false;
  #hasEnded = false;
  #output: Uint8Array[] = [];
  #outputBytes = 0;
  /** Whether so much output was waiting that the handler may have stopped writing. */
  #wasFull = false;
  /** No more input is read. The socket is to be closed when the output has been sent. */
  isOver = false;
  /** The client has announced that this was its last request, and has sent nothing after it. */
  isClientDone = false;

  constructor(options: Http1Options) {
    this.#options = options;
  }

  /** Whether a request was received in part, so that the client has to send the rest. */
  get isExpecting(): boolean {
    if (this.isOver) return false;
    return this.#body !== undefined || this.#headBytes > 0;
  }

  /**
   * Whether a request is being received, served or answered. A stream that has begun does not
   * count, because it may never end.
   */
  get owesAnswer(): boolean {
    const request = this.#request;
    if (request !== undefined) return !(request.isLongLived && request.hasBegun);
    return this.isExpecting || this.isFull || this.bufferedBytes > 0;
  }

  /** Makes the request that is being served, if there is one, the last of this connection. */
  closeAfterAnswer(): void {
    this.#request?.closeAfter();
  }

  /** Whether the socket should not be read: there is input that waits. */
  get isFull(): boolean {
    return this.#input.length > 0;
  }

  /** Takes bytes from the socket, which must not change any more. `step` reads them. */
  receive(bytes: Uint8Array): void {
    if (bytes.length > 0 && !this.isOver) this.#input.push(bytes);
  }

  /**
   * Whether `step` has something to do: there is input, and no answer has to be sent before it is
   * read.
   */
  get canStep(): boolean {
    if (this.isOver || (this.#input.length === 0 && !this.#hasEnded)) return false;
    return this.#body === undefined ? this.#isFree : this.#request?.isPaused !== true;
  }

  /** Whether the next request may begin. */
  get #isFree(): boolean {
    return this.#request === undefined && !this.#isLeaving;
  }

  get #isAllRead(): boolean {
    const bytes = this.#input.reduce((sum, { length }) => sum + length, 0);
    return this.#body === undefined && this.#at >= bytes;
  }

  /**
   * Parses the next head or part of a body, but no further than the end of the oldest input buffer.
   * If the input has ended, it handles that.
   */
  step(): void {
    if (!this.canStep) return;
    const bytes = this.#input[0];
    if (bytes === undefined) return this.#endEarly();
    if (this.#body !== undefined) this.#readBody(this.#body, bytes);
    else this.#readHead(bytes);
    if (this.#at < bytes.length) return;
    this.#input.shift();
    this.#at = 0;
  }

  /** The client has ended its half of the connection. It may still read. */
  end(): void {
    this.#hasEnded = true;
    this.#request?.onHalfClosed();
  }

  /** The connection is lost. */
  abort(): void {
    this.isOver = true;
    this.#input = [];
    const request = this.#request;
    this.#request = undefined;
    request?.lost();
  }

  // --- Out ---------------------------------------------------------------------------------------

  get hasOutput(): boolean {
    return this.#outputBytes > 0;
  }

  takeOutput(): Uint8Array {
    const bytes = this.#output.length === 1 ? this.#output[0]! : concatBytes(this.#output);
    this.#output = [];
    this.#outputBytes = 0;
    return bytes;
  }

  /**
   * Does nothing, because HTTP/1 reuses no output buffer. The interface `OutputSource` demands it.
   */
  reuseOutput(): void {}

  /** Call this when the socket has sent all output, as far as the socket can tell. */
  left(): void {
    this.#isLeaving = false;
    if (!this.#wasFull) return;
    this.#wasFull = false;
    this.#request?.onDrain();
  }

  // --- For the request ---------------------------------------------------------------------------

  get date(): string {
    return this.#options.date();
  }

  get isReading(): boolean {
    return this.#body !== undefined;
  }

  get bufferedBytes(): number {
    return this.#outputBytes + this.#options.unsentBytes();
  }

  write(bytes: Uint8Array): void {
    if (bytes.length === 0) return;
    this.#output.push(bytes);
    this.#outputBytes += bytes.length;
    if (this.bufferedBytes > FULL_BYTES) this.#wasFull = true;
    this.#options.wantsFlush();
  }

  resumed(): void {
    this.#options.wantsFlush();
  }

  /** The answer is complete. */
  answered(closes: boolean): void {
    this.isClientDone = this.#request?.head.closes === true && this.#isAllRead;
    this.#request = undefined;
    this.#isLeaving = true;
    // The rest of the body must not be read as a request.
    if (closes || this.#body !== undefined) this.#finish();
    this.#options.wantsFlush();
  }

  /**
   * Gives the connection to another protocol. Returns the rest of the current input buffer, which
   * belongs to that protocol.
   */
  takeOver(): Uint8Array {
    const rest = this.#input[0]?.subarray(this.#at) ?? EMPTY_BYTES;
    this.#finish();
    return rest;
  }

  // --- In ----------------------------------------------------------------------------------------

  /** Reads lines up to the end of the head or of `bytes`. */
  #readHead(bytes: Uint8Array): void {
    if (this.#headBytes === 0 && this.#isStray(bytes[this.#at]!)) {
      this.#at++;
      return;
    }
    this.#strayBytes = 0;
    while (this.#at < bytes.length && this.#isFree && !this.isOver) {
      const feed = bytes.indexOf(LF, this.#at);
      const end = feed < 0 ? bytes.length : feed + 1;
      this.#headBytes += end - this.#at;
      if (this.#headBytes > HEAD_BYTES_MAX) return this.#refuse(HEAD_TOO_LONG);
      this.#line += bytesToKey(bytes.subarray(this.#at, end));
      this.#at = end;
      if (feed >= 0) this.#endLine();
    }
  }

  #isStray(byte: number): boolean {
    return (byte === LF || byte === CR) && this.#strayBytes-- > 0;
  }

  #endLine(): void {
    const line = this.#line.replace(/\r?\n$/, "");
    this.#line = "";
    if (this.#first === undefined) {
      const first = parseRequestLine(line);
      if ("status" in first) this.#refuse(first);
      else this.#first = first;
    } else if (line !== "") this.#lines.push(line);
    else this.#endHead(this.#first);
  }

  #endHead(first: RequestLine): void {
    const head = parseHead(first, this.#lines);
    this.#first = undefined;
    this.#lines = [];
    this.#headBytes = 0;
    if ("status" in head) this.#refuse(head);
    else this.#serve(head);
  }

  #serve(head: RequestHead): void {
    if (head.method === "POST") this.#strayBytes = STRAY_BYTES_MAX;
    const request = new Http1Request(head, this);
    this.#request = request;
    const body = new BodyReader(head.bodyLength, (bytes) => request.onData(bytes));
    if (!body.isDone) this.#body = body;
    if (head.expects === "something else") {
      request.closeAfter();
      return request.respond(417, {}, EMPTY_BYTES);
    }
    this.#options.onRequest(request);
    if (body.isDone) this.#endBody(undefined);
  }

  #readBody(body: BodyReader, bytes: Uint8Array): void {
    this.#at = body.read(bytes, this.#at);
    if (body.isDone || body.problem !== undefined) this.#endBody(body.problem);
  }

  #endBody(problem: string | undefined): void {
    this.#body = undefined;
    const request = this.#request;
    if (problem !== undefined) request?.closeAfter();
    request?.onEnd(problem);
    if (this.#hasEnded) request?.onHalfClosed();
  }

  /**
   * Handles the end of the client's input. A request that is incomplete now can never be completed.
   */
  #endEarly(): void {
    if (this.#body !== undefined) this.#endBody("unexpected EOF");
    else if (this.#headBytes > 0) this.#refuse(BAD_REQUEST);
    else this.#finish();
  }

  #refuse(refusal: Refusal): void {
    this.write(textToBytes(refusalText(refusal)));
    this.#finish();
  }

  #finish(): void {
    this.isOver = true;
    this.#input = [];
    this.#options.wantsFlush();
  }
}
