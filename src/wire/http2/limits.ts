/**
 * All limits of a connection, with their reasons. A peer that passes one of the flood limits gets
 * GOAWAY with ENHANCE_YOUR_CALM.
 */

/** Bytes that a peer may send on a stream before it has to wait. Most requests are shorter. */
export const STREAM_WINDOW_BYTES = 1024 * 1024;
/**
 * A stream's window is refilled after so many bytes. The peer can send the rest of the window in
 * each round trip, so a client refills early: a backup or a snapshot may come over a long link.
 */
export const STREAM_REFILL_BYTES = {
  server: STREAM_WINDOW_BYTES / 2,
  client: STREAM_WINDOW_BYTES / 8,
} as const;
/** The initial window while a request waits for memory. Renewals and most reads fit into it. */
export const SMALL_STREAM_WINDOW_BYTES = 2048;
/**
 * Bytes that a peer may send on all streams together before it has to wait: enough for a few long
 * requests at once.
 */
export const CONNECTION_WINDOW_BYTES = 4 * 1024 * 1024;

/**
 * HPACK's default size of the table. A larger one would cost memory and make requests no faster.
 */
export const HEADER_TABLE_BYTES = 4096;
/** Longest decoded header list (sizes as in RFC 7541 §4.1): enough for tokens. */
export const HEADER_LIST_BYTES = 64 * 1024;
/**
 * Longest encoded header block, in any number of CONTINUATION frames: enough for any permitted
 * list. Frames without content count against `EMPTY_RATE`.
 */
export const HEADER_BLOCK_BYTES = 144 * 1024;

/** Data is moved from the queues into the output only while the output is shorter than this. */
export const OUTPUT_BYTES_SOFT = 256 * 1024;
/**
 * If more output than this is pending, the connection is closed: the peer is provoking answers
 * (acknowledgements, resets, errors) and not reading them.
 */
export const OUTPUT_BYTES_MAX = 4 * 1024 * 1024;

/** A handler should wait when its stream has more than this queued. */
export const STREAM_QUEUE_BYTES = 512 * 1024;
/**
 * A handler whose stream has anything queued should also wait when all streams of the connection
 * together have more than this queued.
 */
export const CONNECTION_QUEUE_BYTES = 16 * 1024 * 1024;
/**
 * No more answers are made while complete answers of this total size are queued, provided that
 * there are at least `ANSWERS_MIN` of them.
 */
export const ANSWER_BYTES = 256 * 1024;
/**
 * `ANSWER_BYTES` applies only from this many queued answers on, so that one very long answer does
 * not delay the short ones.
 */
export const ANSWERS_MIN = 8;
/**
 * New streams are refused while this much is queued, because the peer does not read its answers.
 */
export const CONNECTION_QUEUE_BYTES_MAX = 256 * 1024 * 1024;

/** A peer with more than `CONNECTION_QUEUE_BYTES` queued must read this much in `STALL_MS_MAX`. */
export const STALL_BYTES_MIN = 1024 * 1024;
/**
 * A peer with more than `CONNECTION_QUEUE_BYTES` queued that does not read `STALL_BYTES_MIN` within
 * this time is disconnected, because its queued answers take memory that others need.
 */
export const STALL_MS_MAX = 60_000;

/**
 * How many closed streams are remembered, so that late frames for a stream that this side has reset
 * are not taken for an error.
 */
export const CLOSED_STREAMS_REMEMBERED = 256;

/** A rate limit: `burst` events at once, and `perSecond` on average. */
export interface Rate {
  readonly burst: number;
  readonly perSecond: number;
}

/**
 * Calls that the peer cancels (CVE-2023-44487). An ordinary client cancels all its calls at once
 * when their deadline passes. Below this rate, a canceled call costs others no more than any call:
 * its work ends, and connections are served in rotation.
 */
export const CANCEL_RATE: Rate = { burst: 100_000, perSecond: 10_000 };
/** Resets that the peer's errors cause (CVE-2025-8671). */
export const RESET_RATE: Rate = { burst: 1000, perSecond: 100 };
/** SETTINGS frames. Each has to be answered (CVE-2019-9515). Ordinary peers send one or a few. */
export const SETTINGS_RATE: Rate = { burst: 100, perSecond: 10 };
/**
 * PRIORITY frames. They are checked and have no effect (CVE-2019-9513). Browsers send some for each
 * stream.
 */
export const PRIORITY_RATE: Rate = { burst: 1000, perSecond: 100 };
/** Frames without content: DATA, HEADERS or CONTINUATION of 0 bytes (CVE-2019-9518). */
export const EMPTY_RATE: Rate = { burst: 100, perSecond: 10 };
/**
 * The rate of WINDOW_UPDATE frames beyond those that requests and sent DATA frames permit
 * (CVE-2019-9511, 9517).
 */
export const WINDOW_UPDATE_RATE: Rate = { burst: 1000, perSecond: 100 };
/**
 * WINDOW_UPDATE frames that a DATA frame permits: a receiver may send two for the stream and two
 * for the connection.
 */
export const WINDOW_UPDATES_PER_DATA_FRAME = 4;
/** A client may enlarge the windows of the stream and of the connection with each request. */
export const WINDOW_UPDATES_PER_REQUEST = 2;
/** Frames of unknown types. They must be ignored, but they cost time. */
export const UNKNOWN_RATE: Rate = { burst: 1000, perSecond: 100 };

/**
 * As in grpc-go's servers, a client may send this many pings too soon. Without open streams, a ping
 * within two hours of the last is too soon, unless the `PingPolicy` allows it.
 */
export const PING_STRIKES_MAX = 2;
export const PING_INTERVAL_WITHOUT_STREAMS_MS = 2 * 60 * 60 * 1000;
/**
 * How long a server that shuts down waits for the answer to its ping before it names the last
 * stream.
 */
export const DRAIN_PING_TIMEOUT_MS = 5000;

/** A token bucket. */
export class RateLimit {
  readonly #rate: Rate;
  #tokens: number;
  #filledAtMs = 0;

  constructor(rate: Rate) {
    this.#rate = rate;
    this.#tokens = rate.burst;
  }

  /** Takes a token. Returns false if there is none. */
  take(nowMs: number): boolean {
    if (this.#tokens < 1) this.#refill(nowMs);
    if (this.#tokens < 1) return false;
    if (this.#tokens === this.#rate.burst) this.#filledAtMs = nowMs;
    this.#tokens--;
    return true;
  }

  #refill(nowMs: number): void {
    const earned = ((nowMs - this.#filledAtMs) * this.#rate.perSecond) / 1000;
    this.#tokens = Math.min(this.#rate.burst, this.#tokens + earned);
    this.#filledAtMs = nowMs;
  }
}
