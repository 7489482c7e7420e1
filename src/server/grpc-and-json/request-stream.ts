import { ByteCollector, type Slices } from "../../common/base/index.ts";
import { after } from "../../common/timers/index.ts";
import { jsonToProtobuf, type Schema } from "../../wire/proto/index.ts";
import { type Intake, SHORT_BYTES, type Worker } from "./intake.ts";
import { JsonFeed } from "./json-feed.ts";
import { BUFFERED_BYTES_MAX } from "./part-writer.ts";

/**
 * Unparsed input may be this many times as long as the longest request. With more, `overflow` of
 * the sink is called.
 */
const WAITING_REQUESTS_MAX = 4;
/** How often the stream looks whether a client has read its answers. */
const LOOK_MS = 20;

/** The call that gets the requests. */
export interface RequestSink {
  isOpen(): boolean;
  /** Bytes of answers that the client has not read. */
  unreadBytes(): number;
  /** Called with each request as protobuf. */
  message(bytes: Uint8Array): void;
  /** Called once after the last request. As in etcd, malformed JSON is an end without an error. */
  end(): void;
  overflow(): void;
}

interface Options {
  readonly schema: Schema;
  /** Longest JSON of one request. */
  readonly bytesMax: number;
  readonly intake: Intake;
}

/**
 * Reads the JSON requests of a stream in order. A short piece is read at once. A long request, or a
 * body of a million short ones, is read in slices, between other work.
 */
export class RequestStream implements Worker {
  readonly #options: Options;
  readonly #sink: RequestSink;
  readonly #waiting = new ByteCollector();
  readonly #feed: JsonFeed;
  /** Requests that the feed has found and that were not read yet. */
  readonly #found: (Uint8Array | "malformed")[] = [];
  #input: "open" | "complete" | "ignored" = "open";
  #reading: Slices<void> | undefined;

  constructor(options: Options, sink: RequestSink) {
    this.#options = options;
    this.#sink = sink;
    this.#feed = new JsonFeed(options.bytesMax, {
      value: (json) => this.#found.push(json),
      bad: () => this.#found.push("malformed"),
    });
  }

  push(bytes: Uint8Array): void {
    if (this.#input !== "open" || !this.#sink.isOpen()) return;
    this.#waiting.add(bytes);
    if (this.#waiting.length > WAITING_REQUESTS_MAX * this.#options.bytesMax) this.#sink.overflow();
    else this.#wake();
  }

  /** No more bytes follow. */
  end(): void {
    if (this.#input !== "open") return;
    this.#input = "complete";
    this.#wake();
  }

  step(): boolean {
    if (!this.#sink.isOpen()) return false;
    if (this.#sink.unreadBytes() >= BUFFERED_BYTES_MAX) {
      after(LOOK_MS, () => this.#options.intake.wake(this)).unref();
      return false;
    }
    if (this.#reading!.next().done === true) this.#reading = undefined;
    return this.#reading !== undefined;
  }

  /** There is no socket to pause: `push` bounds the input. */
  pause(): void {}

  #wake(): void {
    if (this.#reading !== undefined) return;
    this.#reading = this.#read();
    this.#options.intake.wake(this);
  }

  *#read(): Slices<void> {
    while (this.#waiting.length > 0) {
      const bytes = this.#waiting.take();
      for (let at = 0; at < bytes.length; at += SHORT_BYTES) {
        if (at > 0) yield;
        this.#feed.push(bytes.subarray(at, at + SHORT_BYTES));
        if (!(yield* this.#deliver())) return this.#finish();
      }
    }
    if (this.#input === "complete") this.#finish();
  }

  /** Gives the requests that were found to the sink. Returns whether more may follow. */
  *#deliver(): Slices<boolean> {
    for (const json of this.#found.splice(0)) {
      if (json === "malformed") return false;
      const read = yield* jsonToProtobuf(this.#options.schema, json);
      if (read.kind !== "message" || !this.#sink.isOpen()) return false;
      this.#sink.message(read.message);
    }
    return true;
  }

  #finish(): void {
    this.#input = "ignored";
    if (this.#sink.isOpen()) this.#sink.end();
  }
}
