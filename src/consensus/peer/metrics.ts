import { exponentialBounds, Histogram } from "../../common/base/index.ts";

/** A member's id, or the address of an unknown sender. */
type Who = bigint | string;

const nameOf = (who: Who): string => (typeof who === "bigint" ? who.toString(16) : who);

/** A counter for each peer. */
export class PeerCounter {
  readonly #counts = new Map<Who, number>();

  add(who: Who, count = 1): void {
    this.#counts.set(who, (this.#counts.get(who) ?? 0) + count);
    if (this.#counts.size > NAMES_MAX) this.#counts.delete(this.#counts.keys().next().value!);
  }

  *[Symbol.iterator](): Generator<[string, number]> {
    for (const [who, count] of this.#counts) yield [nameOf(who), count];
  }
}

/**
 * Most peers with a series of their own, needed because unknown senders are counted too. At the
 * bound the oldest is removed.
 */
const NAMES_MAX = 1000;

/** A histogram for each peer. */
export class PeerHistogram {
  readonly #bounds: readonly number[];
  readonly #histograms = new Map<string, Histogram>();

  constructor(bounds: readonly number[]) {
    this.#bounds = bounds;
  }

  observe(id: bigint, seconds: number): void {
    const name = id.toString(16);
    let histogram = this.#histograms.get(name);
    if (histogram === undefined) {
      if (this.#histograms.size >= NAMES_MAX) return;
      histogram = new Histogram(this.#bounds);
      this.#histograms.set(name, histogram);
    }
    histogram.observe(seconds);
  }

  [Symbol.iterator](): Iterator<[string, Histogram]> {
    return this.#histograms[Symbol.iterator]();
  }
}

const SNAPSHOT_BOUNDS = exponentialBounds(0.1, 2, 10);

/** The values of etcd's metrics `etcd_network_*`, by peer. */
export class PeerMetrics {
  readonly activePeers = new PeerCounter();
  readonly disconnectedPeers = new PeerCounter();
  readonly sentBytes = new PeerCounter();
  readonly receivedBytes = new PeerCounter();
  readonly sendFailures = new PeerCounter();
  readonly receiveFailures = new PeerCounter();
  readonly snapshotsSent = new PeerCounter();
  readonly snapshotsSending = new PeerCounter();
  readonly snapshotSendFailures = new PeerCounter();
  readonly snapshotSendSeconds = new PeerHistogram(SNAPSHOT_BOUNDS);
  readonly snapshotsReceived = new PeerCounter();
  readonly snapshotsReceiving = new PeerCounter();
  readonly snapshotReceiveFailures = new PeerCounter();
  readonly snapshotReceiveSeconds = new PeerHistogram(SNAPSHOT_BOUNDS);
  readonly roundTripSeconds = new PeerHistogram(exponentialBounds(0.0001, 2, 16));
}
