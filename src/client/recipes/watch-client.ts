import { EMPTY_BYTES } from "../../common/base/index.ts";
import { api, decodeMessage, type Init } from "../../wire/proto/index.ts";
import type { Client } from "../core/index.ts";
import { Watch, type WatchOptions, whyCanceled } from "./watch.ts";

/** An answer to one watch. The last one has an `error`, which says why the watch ended. */
export interface WatchAnswer extends api.WatchResponse {
  error?: string;
}

/**
 * A set of watches for commands, which behave like those of etcd's Go client: an error is the last
 * answer, and the confirmation of a watch is not shown.
 */
export class WatchClient {
  readonly #client: Client;
  readonly #options: WatchOptions;
  readonly #watches = new Set<Watch>();

  constructor(client: Client, options: Pick<WatchOptions, "endsWithoutLeader"> = {}) {
    this.#options = options;
    this.#client = client;
  }

  /**
   * The watch starts when the generator is first read. It ends after an answer with an `error`, or
   * after `close`.
   */
  watch(request: Init<api.WatchCreateRequest>): AsyncGenerator<WatchAnswer, void> {
    const watch = new Watch(this.#client, request, this.#options);
    this.#watches.add(watch);
    return this.#answers(watch);
  }

  /** Asks each watch for an answer without events, which has the revision that it has reached. */
  requestProgress(): void {
    for (const watch of this.#watches) watch.requestProgress();
  }

  close(): void {
    for (const watch of this.#watches) watch.close();
  }

  async *#answers(watch: Watch): AsyncGenerator<WatchAnswer, void> {
    try {
      for await (const answer of watch) {
        if (answer.canceled) yield { ...answer, error: whyCanceled(answer).message };
        else if (!answer.created) yield answer;
      }
    } catch (error) {
      const empty = decodeMessage(api.WatchResponse, EMPTY_BYTES);
      yield { ...empty, canceled: true, error: (error as Error).message };
    } finally {
      this.#watches.delete(watch);
    }
  }
}
