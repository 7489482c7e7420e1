import { sleep } from "../../common/timers/index.ts";
import type { api, KeyRange } from "../../wire/proto/index.ts";
import { type CallContext, type Client, kv, within } from "../core/index.ts";
import { burstsOf } from "./bursts.ts";
import { Watch, whyCanceled } from "./watch.ts";

/** Attempts to follow the cluster begin at least this far apart. */
const RETRY_MS = 500;

/** The copy that a `RangeFollower` keeps up to date. */
export interface Copy {
  /** Stops the follower. */
  readonly signal: AbortSignal;
  /** The deadline and the signal for a read that begins now. */
  limits(): CallContext;
  /** Reads all keys linearizably, and resolves to the revision of that read. */
  list(): Promise<number>;
  /** Applies the events of one or more whole revisions that came after `list`, in order. */
  apply(events: readonly api.Event[]): Promise<void>;
  /** Called when the watch stream has ended. The copy is stale until the next `list`. */
  onStale(): void;
  /** Called with each failure. The follower then tries again. */
  onError(error: Error): void;
}

/**
 * Lists a range of keys and watches it.
 *
 * The watch never resumes on a new stream, because the cluster may have been restored from a
 * backup. Once the restored cluster has reached the old revision, no response header shows the
 * restore, but every restore breaks the stream. So the keys are listed again for each new stream.
 */
export class RangeFollower {
  readonly #client: Client;
  readonly #keys: KeyRange;
  readonly #copy: Copy;
  #watch: Watch | undefined;

  constructor(client: Client, keys: KeyRange, copy: Copy) {
    this.#client = client;
    this.#keys = keys;
    this.#copy = copy;
  }

  /** Runs until the copy's signal aborts, or the client is closed. */
  async run(): Promise<void> {
    const { signal } = this.#copy;
    while (!signal.aborted && !this.#client.isClosed) {
      const retryAt = performance.now() + RETRY_MS;
      try {
        await this.#followStream();
      } catch (error) {
        if (!signal.aborted) this.#copy.onError(error as Error);
      }
      await sleep(Math.max(0, retryAt - performance.now()), signal);
    }
  }

  /** Ends the present stream, so that the keys are listed again. */
  restart(): void {
    this.#watch?.close();
  }

  /**
   * The stream opens before the list is read, so that a restore after the read always breaks it.
   */
  async #followStream(): Promise<void> {
    const [client, copy] = [this.#client, this.#copy];
    // A watch would wait silently for an unreachable cluster. This read fails, and names the cause.
    await client.call(kv.range, { key: this.#keys.key, countOnly: true }, copy.limits());
    this.#watch = new Watch(client, this.#keys, { signal: copy.signal, endsWithStream: true });
    const responses = this.#watch[Symbol.asyncIterator]();
    try {
      const created = await within(responses.next(), copy.limits(), () => client.lateError());
      if (created.done) return;
      if (created.value.canceled) throw whyCanceled(created.value);
      const listedAt = await copy.list();
      for await (const burst of burstsOf(responses)) {
        const events = burst.filter((event) => event.kv.modRevision > listedAt);
        if (events.length > 0) await copy.apply(events);
      }
    } finally {
      copy.onStale();
      this.#watch.close();
      await responses.return();
    }
  }
}
