import { bytesToText, textToBytes } from "../../../common/base/index.ts";
import {
  api,
  decodeMessage,
  encodeMessage,
  entryText,
  type ErrorName,
  fail,
} from "../../../wire/proto/index.ts";
import type { Applied } from "../../../state/apply/index.ts";
import type { MemberMetrics } from "./metrics.ts";
import type { CpuPort, FullLogger, TextPort, TimePort } from "../ports.ts";

/** Requests that take longer are traced (etcd: `traceThreshold`). */
const TRACE_MS = 100;

export interface RequestLogOptions {
  readonly logger: FullLogger;
  readonly text: TextPort;
  readonly time: Pick<TimePort, "now">;
  readonly cpu?: CpuPort | undefined;
  readonly metrics: MemberMetrics;
  readonly warningApplyMs: number;
  readonly warningUnaryMs: number;
}

/** An answered call of a client. */
export interface CallStats {
  readonly path: string;
  readonly remote: string;
  readonly ms: number;
  readonly request: { readonly count: number; readonly bytes: number; readonly text: string };
  readonly response: { readonly count: number; readonly bytes: number };
}

/** A range, or a txn that only reads. */
export interface ReadStats {
  readonly kind: "range" | "txn";
  readonly ms: number;
  readonly request: string;
  /** The content of the response, in the format of etcd's log; undefined without a response. */
  readonly found: string | undefined;
  readonly error: string | undefined;
}

/** How long the steps of a request took. */
export interface Trace {
  readonly operation: "put" | "range" | "transaction" | "compact";
  readonly ms: number;
  readonly details: Readonly<Record<string, unknown>>;
  readonly steps: readonly (readonly [name: string, ms: number])[];
}

/**
 * A refused request above this size is logged by its size and not its content, because anybody can
 * send any number of them.
 */
const SPELLED_BYTES_MAX = 16 * 1024;

/**
 * Log lines per second that are all written. Of further ones, one in a hundred is written, as in
 * etcd.
 */
const LINES_PER_SECOND = 100;
/**
 * The same on a member that is starved of CPU time, except at log level debug. All its requests are
 * slow, and their lines would take the time that it lacks.
 */
const LINES_PER_SECOND_STARVED = 2;

/** The latest slow calls stay in memory, each with the beginning of its request. */
const KEPT_CALLS = 20;
const KEPT_CHARS = 200;

/**
 * Log lines about slow requests. Their texts are etcd's, because people search and alert for them.
 * Texts are built only for lines that are written: this must not make a slow server slower.
 */
export class RequestLog {
  /** Faster requests are not logged. At log level debug, all requests are. */
  readonly limitMs: number;
  readonly #entries: Sample;
  readonly #calls: Sample;
  readonly #options: RequestLogOptions;
  readonly #logsAll: boolean;
  readonly #slowMs: number;
  readonly #kept: { readonly at: number; readonly call: Omit<api.SlowRequest, "ageMs"> }[] = [];
  #traces = 0;

  constructor(options: RequestLogOptions) {
    const { logger, warningApplyMs, warningUnaryMs } = options;
    this.#options = options;
    this.#logsAll = logger.isOn("debug");
    const linesMax = (): number =>
      !this.#logsAll && options.cpu?.isStarved() ? LINES_PER_SECOND_STARVED : LINES_PER_SECOND;
    this.#entries = new Sample(options.time, linesMax);
    this.#calls = new Sample(options.time, linesMax);
    this.#slowMs = Math.min(TRACE_MS, warningApplyMs, warningUnaryMs);
    this.limitMs = this.#logsAll ? -1 : this.#slowMs;
  }

  /**
   * Logs an applied entry if it was slow or refused, within the rate limit. `applied` has a reply
   * only on the member whose client waits for it.
   */
  applied(data: Uint8Array, applied: Applied, ms: number): void {
    const { logger, text } = this.#options;
    const { message } = applied;
    const error = applied.error && errorText(applied.error);
    const isSlow = this.#count(ms);
    const isRefused = error !== undefined && applied.error !== "compacted";
    if ((!isSlow && !isRefused) || !this.#entries.admits()) return;
    const isSpelled = !isRefused || data.length <= SPELLED_BYTES_MAX;
    const request = isSpelled ? entryText(data) : `size:${data.length}`;
    const response = message === undefined ? "" : `size:${ownBytes(message)}`;
    if (isSlow) this.#tookTooLong({ prefix: "", request, response, error, ms });
    if (!isRefused) return;
    const fields = { took: text.duration(ms), request, response, error };
    logger.warn("failed to apply request", fields);
  }

  /** Whether to log a call that took `ms`: it is above `limitMs`, and the rate limit admits it. */
  shouldLog(ms: number): boolean {
    return ms > this.limitMs && this.#calls.admits();
  }

  /**
   * Like `shouldLog`, for a read. Also counts the read as a slow apply if `ownMs`, the part of `ms`
   * that counts as applying, is above `--warning-apply-duration`.
   */
  shouldLogRead(ms: number, ownMs = ms): boolean {
    if (ms <= this.limitMs) return false;
    this.#count(ownMs);
    return this.#calls.admits();
  }

  /** Counts a request if it took longer than applying should take, and returns whether it did. */
  #count(ms: number): boolean {
    const { metrics, warningApplyMs } = this.#options;
    if (ms <= warningApplyMs) return false;
    metrics.slowApplies++;
    return true;
  }

  read({ kind, ms, request, found, error }: ReadStats): void {
    if (ms <= this.#options.warningApplyMs) return;
    const prefix = `read-only ${kind} `;
    this.#tookTooLong({ prefix, request, response: found ?? "", error, ms });
  }

  #tookTooLong(request: {
    readonly prefix: string;
    readonly request: string;
    readonly response: string;
    readonly error: string | undefined;
    readonly ms: number;
  }): void {
    const { logger, text, warningApplyMs } = this.#options;
    const { ms, ...about } = request;
    logger.warn("apply request took too long", {
      took: text.duration(ms),
      "expected-duration": text.duration(warningApplyMs),
      ...about,
    });
  }

  /**
   * A call was answered. At log level debug there is a line for each call, otherwise for slow ones.
   */
  answered(call: CallStats): void {
    const { path, remote, ms, request, response } = call;
    const { logger, text, warningUnaryMs } = this.#options;
    if (ms > this.#slowMs) this.#keep(call);
    if (!this.#logsAll && ms <= warningUnaryMs) return;
    const fields = {
      "start time": text.timeAgo(ms),
      "time spent": text.duration(ms),
      remote,
      "response type": path,
      "request count": request.count,
      "request size": request.bytes,
      "response count": response.count,
      "response size": response.bytes,
      "request content": request.text,
    };
    if (this.#logsAll) logger.debug("request stats", fields);
    else logger.warn("request stats", fields);
  }

  #keep({ path, remote, ms, request }: CallStats): void {
    // The text is copied, because a slice of a string keeps the whole string in memory.
    const text = bytesToText(textToBytes(request.text.slice(0, KEPT_CHARS)));
    const call = { durationMs: Math.round(ms), method: path, client: remote, request: text };
    if (this.#kept.push({ at: this.#options.time.now(), call }) > KEPT_CALLS) this.#kept.shift();
  }

  /** The latest slow calls, oldest first. */
  slowRequests(): api.SlowRequest[] {
    const now = this.#options.time.now();
    return this.#kept.map(({ at, call }) => ({ ageMs: Math.round(now - at), ...call }));
  }

  /**
   * Logs a trace if the request took longer than `TRACE_MS`. Steps that took only a small part of
   * that time are left out.
   */
  trace({ operation, ms, details, steps }: Trace): void {
    if (ms <= TRACE_MS) return;
    const { logger, text } = this.#options;
    const long = steps.filter(([, took]) => took > TRACE_MS / (steps.length + 1));
    const detail = Object.entries(details).map(([name, value]) => `${name}:${value}; `);
    logger.info("trace", {
      trace_id: ++this.#traces,
      operation,
      detail: `{${detail.join("")}}`,
      duration: text.duration(ms),
      start: text.timeAgo(ms),
      end: text.timeAgo(0),
      steps: long.map(([name, took]) => `'${name}'  (duration: ${text.duration(took)})`),
      step_count: long.length,
    });
  }
}

/**
 * The size of a response in etcd's log lines: its header has only the revision there. `first` is
 * the part of the response with the header.
 */
export function ownBytes(first: Uint8Array, allBytes = first.length): number {
  const { header } = decodeMessage(api.CompactionResponse, first);
  if (header === undefined) return allBytes;
  const bytesOf = (of: Partial<api.ResponseHeader>) => encodeMessage(api.ResponseHeader, of).length;
  return allBytes - bytesOf(header) + bytesOf({ revision: header.revision });
}

const AUTH_TEXTS: Partial<Record<ErrorName, string>> = {
  authFailed: "authentication failed, invalid user ID or password",
  authOldRevision: "revision in header is old",
  invalidAuthToken: "invalid auth token",
  permissionDenied: "permission denied",
  userEmpty: "user name is empty",
};

/** The text of an error in etcd's log, which differs from the text for clients. */
export function errorText(error: ErrorName): string {
  const auth = AUTH_TEXTS[error];
  if (auth !== undefined) return `auth: ${auth}`;
  return fail(error).message.replace(/^etcdserver: (requested )?(?=mvcc: req|lease|too large)/, "");
}

/** Limits log lines: admits the first ones of each second, and a sample of the rest. */
class Sample {
  readonly #time: Pick<TimePort, "now">;
  readonly #linesMax: () => number;
  #second = -1;
  #count = 0;

  constructor(time: Pick<TimePort, "now">, linesMax: () => number) {
    this.#time = time;
    this.#linesMax = linesMax;
  }

  admits(): boolean {
    const second = Math.floor(this.#time.now() / 1000);
    if (second !== this.#second) this.#count = 0;
    this.#second = second;
    this.#count++;
    return this.#count <= this.#linesMax() || this.#count % LINES_PER_SECOND === 0;
  }
}
