import type { Caller } from "../../../wire/grpc/index.ts";
import type { Holder } from "../../../wire/policy/index.ts";
import { type Failure, fail } from "../../../wire/proto/index.ts";
import { STREAM_BYTES } from "../load/open-streams.ts";
import type { MemoryShares } from "./memory-shares.ts";
import { Tally } from "./tally.ts";

/** The estimated memory of a watch without its keys. */
const WATCH_BYTES = 1024;
/** By this size a watch is a heavy request, and these are refused first when memory is scarce. */
const HEAVY_BYTES = 128 * 1024;

/**
 * A `Map` of V8 throws beyond 2^24 entries, and up to half of them may be deleted ones. So further
 * watches are refused, however much memory is free.
 */
const WATCHES_MAX = 2 ** 23;

/** Counts the watches of one stream for its holder. */
export interface WatchAccount {
  /** Why the stream may not have another watch; undefined if it may. */
  refusal(): Failure | undefined;
  /** `keyBytes` is the length of the watch's key and range end together. */
  add(keyBytes: number): void;
  remove(): void;
  close(): void;
}

/** Decides whose watches and watch streams are refused when memory is short. */
export class WatchAccounts {
  readonly #shares: MemoryShares;
  readonly #counts = new Tally<Holder>();

  constructor(shares: MemoryShares) {
    this.#shares = shares;
    shares.holders.track("watches", () => this.#counts.use());
  }

  /** The account of a new stream, or the failure with which the stream must end. */
  open(caller: Caller): WatchAccount | Failure {
    const { holders, held } = this.#shares;
    const holder = holders.of(caller);
    // Streams are refused later than watches. A proxy has a stream for each watch, and if one is
    // refused, it ends all watches of that client.
    if (this.#shares.isExceeded(holder, "veryShort")) return this.#refuse(holder);
    const own = { watches: 0, bytes: 0 };
    const change = (watches: number, bytes: number): void => {
      own.watches += watches;
      own.bytes += bytes;
      this.#counts.add(holder, watches);
      held.add(holder, bytes);
    };
    change(0, STREAM_BYTES);
    return {
      refusal: () => this.#refusal(holder),
      // The watcher and the index each keep the keys.
      add: (keyBytes) => change(1, WATCH_BYTES + 2 * keyBytes),
      remove: () => change(-1, -Math.floor((own.bytes - STREAM_BYTES) / own.watches)),
      close: () => change(-own.watches, -own.bytes),
    };
  }

  #refusal(holder: Holder): Failure | undefined {
    const shares = this.#shares;
    if (shares.isExceeded(holder)) return this.#refuse(holder);
    if (this.#counts.total >= WATCHES_MAX) return fail("tooManyRequests");
    // Until memory is scarce, a watch reserves only what it needs. A burst of heavy requests would
    // reserve all free memory, and so have the requests of others refused.
    const isLight = !shares.memory.hasReached("scarce") || shares.isSpared(holder);
    if (shares.memory.admits(isLight ? WATCH_BYTES : HEAVY_BYTES)) return undefined;
    // A holder without a share gets etcd's error, but the reports name it.
    if (shares.isLargest(holder, "held")) shares.holders.noteRefusal("watches", holder);
    return fail("tooManyRequests");
  }

  #refuse(holder: Holder): Failure {
    const detail =
      `has ${this.#counts.of(holder)} watches at this member, whose memory is short; ` +
      "close the watches, streams and connections that it no longer needs";
    return this.#shares.holders.refuse("watches", holder, detail);
  }
}
