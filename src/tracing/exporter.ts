import { type ClientConnection, dial, StatusError } from "../client/index.ts";
import { Code } from "../grpc/index.ts";
import type { Logger } from "../observe/index.ts";
import { after, every, type Timer } from "../timers/index.ts";
import type { ExportSettings } from "./environment.ts";
import { encodeExport, EXPORT_PATH } from "./otlp.ts";
import type { RecordedSpan } from "./span.ts";

/** How long a server that stops waits for the collector. */
const STOP_MS_MAX = 1000;

const ANSWER_BYTES_MAX = 64 * 1024;

/** OTLP lets a client send a batch again after these statuses, and after no others. */
const RETRYABLE: ReadonlySet<number> = new Set([
  Code.canceled,
  Code.deadlineExceeded,
  Code.aborted,
  Code.outOfRange,
  Code.unavailable,
  Code.dataLoss,
]);

export type Lines = Pick<Logger, "info" | "warn">;

/**
 * Sends ended spans to a collector, one batch at a time. No call of a client waits for that: when
 * the queue is full, new spans are dropped and counted in the log.
 */
export class Exporter {
  readonly #address: string;
  readonly #settings: ExportSettings;
  readonly #lines: Lines;
  readonly #timer: Timer;
  /** A batch stays at the front until the collector has answered. */
  readonly #queue: RecordedSpan[] = [];
  #connection: ClientConnection | undefined;
  #sending: Promise<void> | undefined;
  /** After a failure only the timer sends, so that a dead collector is not dialed for each span. */
  #isFailing = false;
  #isClosed = false;
  #dropped = 0;

  constructor(address: string, settings: ExportSettings, lines: Lines) {
    this.#address = address;
    this.#settings = settings;
    this.#lines = lines;
    this.#timer = every(settings.delayMs, () => {
      this.#reportDropped();
      void this.#send();
    }).unref();
  }

  readonly add = (span: RecordedSpan): void => {
    if (this.#queue.length < this.#settings.queueSpansMax) this.#queue.push(span);
    else this.#dropped++;
    if (this.#hasBatch && !this.#isFailing) void this.#send();
  };

  /** Sends the spans that are left, for at most a second. Never rejects. */
  async close(): Promise<void> {
    this.#timer.stop();
    const late = Promise.withResolvers<void>();
    const limit = after(STOP_MS_MAX, late.resolve);
    await Promise.race([this.#sendAll(), late.promise]);
    limit.stop();
    this.#isClosed = true;
    this.#connection?.close();
    this.#dropped += this.#queue.splice(0).length;
    this.#reportDropped();
  }

  get #hasBatch(): boolean {
    return this.#queue.length >= this.#settings.batchSpansMax;
  }

  async #sendAll(): Promise<void> {
    do await this.#send();
    while (this.#queue.length > 0 && !this.#isFailing);
  }

  #send(): Promise<void> {
    this.#sending ??= this.#sendBatches().finally(() => (this.#sending = undefined));
    return this.#sending;
  }

  async #sendBatches(): Promise<void> {
    if (this.#queue.length === 0) return;
    do await this.#sendBatch();
    while (this.#hasBatch && !this.#isFailing);
  }

  async #sendBatch(): Promise<void> {
    const { batchSpansMax, resource, headers, timeoutMs } = this.#settings;
    const batch = this.#queue.slice(0, batchSpansMax);
    try {
      const connection = await this.#connect();
      const request = await encodeExport(resource, batch);
      await connection.unary(EXPORT_PATH, request, { metadata: headers, timeoutMs });
      this.#queue.splice(0, batch.length);
      if (this.#isFailing) this.#lines.info("exporting traces again", { address: this.#address });
      this.#isFailing = false;
    } catch (error) {
      const isRefused = error instanceof StatusError && !RETRYABLE.has(error.code);
      if (isRefused) this.#dropped += this.#queue.splice(0, batch.length).length;
      this.#fail(error instanceof StatusError ? error.withCode : (error as Error).message);
    }
  }

  async #connect(): Promise<ClientConnection> {
    if (this.#connection?.usable === true) return this.#connection;
    const { tls, timeoutMs } = this.#settings;
    // The flag is a target of gRPC, which may name its resolver.
    this.#connection = await dial(this.#address.replace(/^(dns|passthrough):\/{3}/, ""), {
      tls,
      timeoutMs,
      keepAliveMs: 0,
      keepAliveTimeoutMs: 0,
      sendBytesMax: Number.POSITIVE_INFINITY,
      receiveBytesMax: ANSWER_BYTES_MAX,
    });
    if (this.#isClosed) this.#connection.close();
    return this.#connection;
  }

  #fail(error: string): void {
    // A connection to a machine that has gone looks usable for many minutes.
    this.#connection?.close();
    if (!this.#isFailing && !this.#isClosed) {
      this.#lines.warn("failed to export traces", { address: this.#address, error });
    }
    this.#isFailing = true;
  }

  #reportDropped(): void {
    if (this.#dropped > 0) this.#lines.warn("dropped spans", { spans: this.#dropped });
    this.#dropped = 0;
  }
}
