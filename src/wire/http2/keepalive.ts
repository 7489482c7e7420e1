import {
  CONNECTION_QUEUE_BYTES,
  PING_INTERVAL_WITHOUT_STREAMS_MS,
  PING_STRIKES_MAX,
  STALL_BYTES_MIN,
  STALL_MS_MAX,
} from "./limits.ts";

export interface KeepaliveOptions {
  /** A ping is sent if the peer has sent nothing for this time. May be Infinity. */
  readonly intervalMs: number;
  /** The connection is closed if the peer does not answer the ping within this time. */
  readonly timeoutMs: number;
  /** Whether to ping while no stream is open. */
  readonly withoutStreams: boolean;
}

/** Checks with pings whether the peer still answers. */
export class Keepalive {
  readonly #options: KeepaliveOptions;
  #heardMs: number;
  #pingedMs = -1;

  constructor(options: KeepaliveOptions, nowMs: number) {
    this.#options = options;
    this.#heardMs = nowMs;
  }

  heard(nowMs: number): void {
    this.#heardMs = nowMs;
    this.#pingedMs = -1;
  }

  /**
   * Returns what to do now. Call this at intervals shorter than both `intervalMs` and `timeoutMs`.
   */
  check(nowMs: number, openStreams: number): "nothing" | "ping" | "dead" {
    if (this.#pingedMs >= 0) {
      return nowMs - this.#pingedMs >= this.#options.timeoutMs ? "dead" : "nothing";
    }
    if (openStreams === 0 && !this.#options.withoutStreams) return "nothing";
    if (nowMs - this.#heardMs < this.#options.intervalMs) return "nothing";
    this.#pingedMs = nowMs;
    return "ping";
  }
}

export interface PingPolicy {
  /** The shortest time that is allowed between two pings of a client. */
  readonly intervalMsMin: number;
  /**
   * Whether `intervalMsMin` also applies while no stream is open. If not, only one ping in two
   * hours is allowed then.
   */
  readonly withoutStreams: boolean;
}

/**
 * Counts pings that come too soon, as grpc-go's servers do. Clients measure the bandwidth with
 * pings, so one ping is always allowed after the server has sent data or headers.
 */
export class PingLimiter {
  readonly #policy: PingPolicy;
  #strikes = 0;
  #lastMs = Number.NEGATIVE_INFINITY;
  /** The server has sent data or headers since the last ping. */
  #entitled = false;

  constructor(policy: PingPolicy) {
    this.#policy = policy;
  }

  entitle(): void {
    this.#entitled = true;
  }

  /**
   * Counts a ping. Returns false once more than `PING_STRIKES_MAX` pings have come too soon since
   * the server last sent data or headers.
   */
  permits(nowMs: number, openStreams: number): boolean {
    const since = nowMs - this.#lastMs;
    this.#lastMs = nowMs;
    if (this.#entitled) {
      this.#entitled = false;
      this.#strikes = 0;
      return true;
    }
    const idle = openStreams === 0 && !this.#policy.withoutStreams;
    if (since < (idle ? PING_INTERVAL_WITHOUT_STREAMS_MS : this.#policy.intervalMsMin)) {
      this.#strikes++;
    }
    return this.#strikes <= PING_STRIKES_MAX;
  }
}

/** Detects peers that do not read large answers. */
export class StallWatch {
  #sinceMs = Number.POSITIVE_INFINITY;
  #sentBytes = 0;

  sent(bytes: number): void {
    this.#sentBytes += bytes;
  }

  /** Whether the peer has read too little for too long. Call this about once a second. */
  isOver(nowMs: number, queuedBytes: number): boolean {
    const behind = queuedBytes > CONNECTION_QUEUE_BYTES;
    if (!behind) this.#sinceMs = Number.POSITIVE_INFINITY;
    else if (this.#sinceMs > nowMs || this.#sentBytes >= STALL_BYTES_MIN) {
      this.#sinceMs = nowMs;
      this.#sentBytes = 0;
    }
    return nowMs - this.#sinceMs >= STALL_MS_MAX;
  }
}
