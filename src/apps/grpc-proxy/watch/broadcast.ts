import { after } from "../../../common/timers/index.ts";
import type { api } from "../../../wire/proto/index.ts";
import { type Client, StatusError } from "../../../client/core/index.ts";
import { Watch } from "../../../client/recipes/index.ts";
import { Batches } from "../batches.ts";
import { metadataOf } from "../calls.ts";
import { Update } from "./update.ts";
import type { Watcher } from "./watcher.ts";

/** Watchers that get an update in one turn of the event loop. Each may cost a write to a socket. */
const WATCHERS_PER_TURN = 200;
/**
 * How long to wait for a progress notice. A member ignores the request while the watch is behind
 * its store, or starts at a future revision.
 */
const PROGRESS_MS = 250;

export interface BroadcastEvents {
  /** All watchers were given an update. */
  delivered(broadcast: Broadcast, update: Update): void;
  ended(broadcast: Broadcast, cause: api.WatchResponse | StatusError): void;
}

/** One watch at a member, whose events go to many watchers. */
export class Broadcast {
  readonly group: string;
  readonly watchers = new Set<Watcher>();
  /** Every event from this revision on is still to come: a watcher at or above it can join. */
  from: number;
  /** No event will come before this revision. Progress notices take it beyond `from`. */
  nextRevision: number;
  readonly #watch: Watch;
  readonly #syncs = new Batches<boolean>();
  /** The watch starts after the member's latest revision, and no response has come since. */
  #isAhead = false;
  #onProgress: (() => void) | undefined;

  /** `first` is its first watcher. The store must have reached `revision`. */
  constructor(client: Client, group: string, first: Watcher, revision: number) {
    const { request, token, nextRevision } = first;
    // A member sends no periodic notices to a watch that starts after its latest revision.
    const needsNotices = request.progressNotify && request.startRevision === 0;
    const startRevision = Math.min(nextRevision, needsNotices ? revision : revision + 1);
    this.group = group;
    this.from = this.nextRevision = startRevision;
    const { key, rangeEnd } = request;
    const everything = { key, rangeEnd, startRevision, prevKv: true, progressNotify: true };
    this.#watch = new Watch(client, everything, {
      metadata: metadataOf(token),
      endsAfterRestore: true,
      isStartReached: startRevision <= revision,
    });
  }

  add(watcher: Watcher): void {
    watcher.broadcast = this;
    watcher.nextRevision = Math.max(watcher.nextRevision, this.nextRevision);
    this.watchers.add(watcher);
  }

  /**
   * Requests a progress notice from the member. Resolves with whether the watchers are up to date.
   * If no notice comes within `PROGRESS_MS`, they count as up to date only if the watch starts
   * after the member's latest revision.
   */
  sync(): Promise<boolean> {
    return this.#syncs.ask("", () => {
      const { promise, resolve } = Promise.withResolvers<boolean>();
      const timer = after(PROGRESS_MS, () => resolve(this.#isAhead));
      this.#onProgress = () => resolve(true);
      this.#watch.requestProgress();
      return promise.finally(() => timer.stop());
    });
  }

  close(): void {
    this.#watch.close();
  }

  async run(events: BroadcastEvents): Promise<void> {
    let streams = 0;
    try {
      for await (const response of this.#watch) {
        if (response.canceled) return events.ended(this, response);
        const update = new Update(response);
        this.#isAhead = response.created && update.revision < this.nextRevision;
        if (response.created) {
          if (++streams > 1) await this.#notifyAll(({ sink }) => sink.resumed());
          continue;
        }
        await this.#deliver(update);
        events.delivered(this, update);
      }
    } catch (error) {
      if (!(error instanceof StatusError)) throw error;
      events.ended(this, error);
    }
  }

  async #deliver(update: Update): Promise<void> {
    const hasEvents = update.response.events.length > 0;
    if (hasEvents) this.from = update.revision + 1;
    this.nextRevision = this.#watch.nextRevision;
    // A watcher that joins while this update is being delivered starts after it, and gets none of
    // it.
    await this.#notifyAll((watcher) => watcher.sink.deliver(watcher, update));
    if (!hasEvents) this.#onProgress?.();
  }

  async #notifyAll(notify: (watcher: Watcher) => void): Promise<void> {
    let count = 0;
    for (const watcher of this.watchers) {
      notify(watcher);
      if (++count % WATCHERS_PER_TURN === 0) await new Promise((resolve) => setImmediate(resolve));
    }
  }
}
