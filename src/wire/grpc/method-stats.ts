import { Histogram } from "../../common/base/index.ts";
import { Code } from "./status.ts";

/** Whether a method takes and returns one message or many, as grpc-prometheus names it. */
export type CallType = "unary" | "server_stream" | "bidi_stream";

/** Bounds in seconds. They are grpc-prometheus's defaults. */
const HANDLING_BOUNDS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];
const CODES = Code.unauthenticated + 1;

/**
 * Counts the calls of one method. The counters are plain fields, so that counting costs almost
 * nothing.
 */
export class MethodStats {
  readonly path: string;
  readonly type: CallType;
  started = 0;
  messagesReceived = 0;
  messagesSent = 0;
  /** Bytes of the messages, uncompressed and without framing. */
  bytesReceived = 0;
  bytesSent = 0;
  /** Calls that have ended, by status code. */
  readonly handled = new Float64Array(CODES);
  /** The time of each call in seconds, if it is measured. */
  readonly handling: Histogram | undefined;
  readonly #clock: (() => number) | undefined;

  /** With a `clock` in milliseconds, the time of each call is measured. */
  constructor(path: string, type: CallType, clock?: () => number) {
    this.path = path;
    this.type = type;
    this.#clock = clock;
    this.handling = clock === undefined ? undefined : new Histogram(HANDLING_BOUNDS);
  }

  /** Counts a call that begins. Give the result to `ended`. */
  begun(): number {
    this.started++;
    return this.#clock === undefined ? 0 : this.#clock();
  }

  received(bytes: number): void {
    this.messagesReceived++;
    this.bytesReceived += bytes;
  }

  sent(bytes: number): void {
    this.messagesSent++;
    this.bytesSent += bytes;
  }

  ended(code: number, begunAt: number): void {
    this.handled[code < CODES ? code : Code.unknown]!++;
    if (this.#clock !== undefined) this.handling!.observe((this.#clock() - begunAt) / 1000);
  }
}
