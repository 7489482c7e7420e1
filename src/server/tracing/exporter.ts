import { RepeatedFailures } from "../../common/base/index.ts";
import type { Logger } from "../../common/observe/index.ts";
import { after, every, type Timer } from "../../common/timers/index.ts";
import { StatusError } from "../../client/core/index.ts";
import { type PartialSuccess, retryDelayMs } from "./answers.ts";
import { CollectorLink } from "./collector-link.ts";
import type { ExportSettings } from "./environment.ts";
import type { RecordedSpan } from "./span.ts";

/** How long a server that stops waits for the collector. */
const STOP_MS_MAX = 1000;

/** The longest delay that a collector can ask for. Go's exporter waits no longer, either. */
const THROTTLE_MS_MAX = 60_000;
/** The pause between attempts grows by this factor up to this time, as in Go's exporter. */
const BACKOFF_FACTOR = 1.5;
const BACKOFF_MS_MAX = 30_000;

export type ExportLogger = Pick<Logger, "info" | "warn">;

/**
 * Sends ended spans to a collector, one batch at a time. No call of a client waits for that: when
 * the queue is full, new spans are dropped and counted in the log.
 */
export class Exporter {
  readonly #address: string;
  readonly #settings: ExportSettings;
  readonly #logger: ExportLogger;
  readonly #timer: Timer;
  /** A batch stays at the front until the collector has answered. */
  readonly #queue: RecordedSpan[] = [];
  readonly #link: CollectorLink;
  #sending: Promise<void> | undefined;
  /** After a failure only the timer sends, so that a dead collector is not dialed for each span. */
  #isFailing = false;
  /** How often the batch at the front has failed. */
  #failures = 0;
  /**
   * When the backoff ends, and when the delay that the collector has asked for ends, as times of
   * `performance.now()`. `close` ignores the backoff, but obeys the delay.
   */
  #backoffUntilMs = 0;
  #throttledUntilMs = 0;
  /** Keeps the collector's warning from being logged again when it comes with each batch. */
  readonly #objections = new RepeatedFailures();
  #isClosed = false;
  #dropped = 0;

  constructor(address: string, settings: ExportSettings, logger: ExportLogger) {
    this.#address = address;
    this.#settings = settings;
    this.#logger = logger;
    this.#link = new CollectorLink(address, settings);
    this.#timer = every(settings.delayMs, () => {
      this.#reportDropped();
      if (performance.now() >= this.#backoffUntilMs) void this.#send();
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
    this.#link.close();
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
    if (this.#queue.length === 0 || performance.now() < this.#throttledUntilMs) return;
    do await this.#sendBatch();
    while (this.#hasBatch && !this.#isFailing);
  }

  async #sendBatch(): Promise<void> {
    const batch = this.#queue.slice(0, this.#settings.batchSpansMax);
    try {
      this.#succeed(await this.#link.export(batch));
    } catch (error) {
      const isStatus = error instanceof StatusError;
      this.#fail(isStatus ? error.withCode : (error as Error).message);
      const delayMs = isStatus ? retryDelayMs(error) : 0;
      if (delayMs !== undefined) return this.#pause(delayMs);
      this.#dropped += batch.length;
    }
    this.#queue.splice(0, batch.length);
    this.#failures = 0;
  }

  /**
   * The pause is random, which spreads the attempts of members that have lost the same collector.
   */
  #pause(askedMs: number): void {
    const grownMs = this.#settings.delayMs * BACKOFF_FACTOR ** this.#failures++;
    const backoffMs = Math.min(grownMs, BACKOFF_MS_MAX) * (1 - Math.random() / 2);
    this.#backoffUntilMs = performance.now() + backoffMs;
    this.#throttledUntilMs = performance.now() + Math.min(askedMs, THROTTLE_MS_MAX);
  }

  #succeed({ rejected, message }: PartialSuccess): void {
    const address = this.#address;
    if (this.#isFailing) this.#logger.info("exporting traces again", { address });
    this.#isFailing = false;
    this.#dropped += rejected;
    if (rejected === 0 && message === "") this.#objections.end();
    else if (this.#objections.isNew({ message })) {
      const error = `OTLP partial success: ${message || "empty message"} (${rejected} spans rejected)`;
      this.#logger.warn("the collector objects to spans", { address, error });
    }
  }

  #fail(error: string): void {
    if (!this.#isFailing && !this.#isClosed) {
      this.#logger.warn("failed to export traces", { address: this.#address, error });
    }
    this.#isFailing = true;
  }

  #reportDropped(): void {
    if (this.#dropped > 0) this.#logger.warn("dropped spans", { spans: this.#dropped });
    this.#dropped = 0;
  }
}
