import { STREAM_NAMES, type StreamKind } from "./encoders.ts";
import { hex, type Local } from "./local.ts";

/**
 * Whether a peer is active: it is while this member reads at least one stream from it. Only these
 * streams show the current state, because they carry heartbeats and end after a silence. A stream
 * that this member writes may stay open for minutes after the network is cut. The result of a
 * request may be older than the streams; etcd goes by the last result, and then takes a connected
 * peer for lost.
 */
export class PeerStatus {
  readonly #id: bigint;
  readonly #local: Local;
  #streams = 0;
  #activeSince: number | undefined;

  constructor(local: Local, id: bigint) {
    this.#local = local;
    this.#id = id;
  }

  /** Since when the peer is active, in monotonic milliseconds; undefined if it is not. */
  get activeSince(): number | undefined {
    return this.#activeSince;
  }

  opened(): void {
    if (++this.#streams > 1) return;
    this.#activeSince = performance.now();
    this.#local.logger.info("peer became active", { "peer-id": hex(this.#id) });
    this.#local.metrics.activePeers.add(this.#id, 1);
  }

  /** A stream has ended. Without a `failure`, this member has stopped reading it. */
  ended(kind: StreamKind, failure: string | undefined): void {
    if (--this.#streams > 0) return;
    this.#activeSince = undefined;
    const { logger, metrics } = this.#local;
    metrics.activePeers.add(this.#id, -1);
    if (failure === undefined) return;
    logger.warn("peer became inactive (message send to peer failed)", {
      "peer-id": hex(this.#id),
      error: `failed to read ${hex(this.#id)} on ${STREAM_NAMES[kind]} (${failure})`,
    });
    metrics.disconnectedPeers.add(this.#id, 1);
  }
}
