import { equalBytes } from "../../common/base/index.ts";

/** The payload with which grpc-go measures a connection (`internal/transport/bdp_estimator.go`). */
export const BANDWIDTH_PING = Uint8Array.of(2, 4, 16, 16, 9, 14, 7, 7);
/** Its answer waits until so many `bytes` of data were sent since the last one, or for `ms`. */
const HELD_MAX = { bytes: 32 * 1024, ms: 5000 };
/**
 * So many pings are answered at once. The client averages these round trips, so a long one would
 * keep its window narrow for many more. Later, each new round trip has a weight of nine tenths.
 */
export const PROMPT_PINGS = 10;

/**
 * Holds back the answer to grpc-go's bandwidth ping while a connection carries little. That client
 * pings after all data that it gets, unless a ping is unanswered, and each ping wakes both sides.
 * It widens its window only if two thirds of it, at least 43 KB, arrive between a ping and the
 * answer. So no answer that could widen the window has to wait. Keepalive pings have another
 * payload.
 */
export class BandwidthPing {
  readonly #pong: (payload: Uint8Array) => void;
  #heldSinceMs: number | undefined;
  #sentBytes = 0;
  #count = 0;

  constructor(pong: (payload: Uint8Array) => void) {
    this.#pong = pong;
  }

  /** Takes the payload of a ping. Returns false if the caller has to answer it. */
  take(payload: Uint8Array, nowMs: number): boolean {
    if (this.#heldSinceMs !== undefined || !equalBytes(payload, BANDWIDTH_PING)) return false;
    if (++this.#count <= PROMPT_PINGS) return false;
    this.#heldSinceMs = nowMs;
    this.answerIfDue(nowMs);
    return true;
  }

  sentData(bytes: number): void {
    this.#sentBytes += bytes;
  }

  /** Call this between two frames of the output. */
  answerIfDue(nowMs: number): void {
    if (this.#heldSinceMs === undefined) return;
    if (this.#sentBytes < HELD_MAX.bytes && nowMs - this.#heldSinceMs < HELD_MAX.ms) return;
    this.#heldSinceMs = undefined;
    this.#sentBytes = 0;
    this.#pong(BANDWIDTH_PING);
  }
}
