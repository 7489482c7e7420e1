import { promisify } from "node:util";
import type { Gzip } from "../../wire/grpc/index.ts";
import type { ClientConnection } from "../../client/core/index.ts";
import { type PartialSuccess, readPartialSuccess } from "./answers.ts";
import type { ExportSettings } from "./environment.ts";
import { encodeExport, EXPORT_PATH } from "./otlp.ts";
import type { RecordedSpan } from "./span.ts";
import { dialTarget, parseTarget, type Target } from "./target.ts";

const ANSWER_BYTES_MAX = 64 * 1024;

const zlib = () => process.getBuiltinModule("node:zlib");

const expand: Gzip["expand"] = (bytes, maxOutputLength) => {
  try {
    return zlib().gunzipSync(bytes, { maxOutputLength });
  } catch (error) {
    return { error: (error as Error).message };
  }
};

/** The connection to a collector. It is opened for the first request, and after each failure. */
export class CollectorLink {
  readonly #target: Target;
  readonly #settings: ExportSettings;
  readonly #closed = new AbortController();
  #connection: ClientConnection | undefined;

  constructor(address: string, settings: ExportSettings) {
    this.#target = parseTarget(address);
    this.#settings = settings;
  }

  /** Makes one attempt. Rejects with `StatusError`, or with another error if it cannot connect. */
  async export(spans: readonly RecordedSpan[]): Promise<PartialSuccess> {
    const { resource, compression, headers: metadata, timeoutMs } = this.#settings;
    if (this.#connection?.usable !== true) this.#connection = await this.#dial();
    const plain = await encodeExport(resource, spans);
    const gzipped = compression === "gzip" ? { expand } : undefined;
    const request = gzipped ? await promisify(zlib().gzip)(plain) : plain;
    try {
      const options = { metadata, timeoutMs, gzipped };
      return readPartialSuccess(await this.#connection.unary(EXPORT_PATH, request, options));
    } catch (error) {
      // The connection is closed after any failure, because one to a machine that has gone would
      // look usable for many minutes.
      this.#connection.close();
      throw error;
    }
  }

  /** Closes the connection, which fails any request or attempt to connect that is under way. */
  close(): void {
    this.#closed.abort();
    this.#connection?.close();
  }

  async #dial(): Promise<ClientConnection> {
    return dialTarget(this.#target, {
      tls: await this.#settings.readTls(),
      timeoutMs: this.#settings.timeoutMs,
      signal: this.#closed.signal,
      keepAliveMs: 0,
      keepAliveTimeoutMs: 0,
      sendBytesMax: Number.POSITIVE_INFINITY,
      receiveBytesMax: ANSWER_BYTES_MAX,
    });
  }
}
