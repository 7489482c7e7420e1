import { assert } from "../../../common/base/index.ts";
import type { Failure } from "../../../wire/proto/index.ts";
import type { PeerTtls, TimePort } from "../ports.ts";

/** Renewals in a batch. Further ones of the same turn begin another batch. */
export const BATCH_RENEWALS_MAX = 1000;

export interface RenewalBatchesOptions {
  readonly time: Pick<TimePort, "soon">;
  readonly send: (ids: readonly bigint[]) => Promise<PeerTtls | Failure>;
}

interface Batch {
  readonly ids: bigint[];
  readonly answer: Promise<PeerTtls | Failure>;
}

/**
 * Gathers the renewals of all streams, and sends them at the end of the turn. A batch does not wait
 * for the one before, which may hang at a leader that has since been replaced.
 */
export class RenewalBatches {
  readonly #options: RenewalBatchesOptions;
  #open: Batch | undefined;

  constructor(options: RenewalBatchesOptions) {
    this.#options = options;
  }

  /** Adds the leases to the open batch, and resolves to their part of its answer. */
  async add(ids: readonly bigint[]): Promise<PeerTtls | Failure> {
    assert(ids.length <= BATCH_RENEWALS_MAX, "the renewals fit into a batch");
    if (this.#open === undefined || this.#open.ids.length + ids.length > BATCH_RENEWALS_MAX) {
      this.#open = this.#begin();
    }
    const end = this.#open.ids.push(...ids);
    const answer = await this.#open.answer;
    return "code" in answer ? answer : answer.slice(end - ids.length, end);
  }

  #begin(): Batch {
    const { time, send } = this.#options;
    const ids: bigint[] = [];
    const closed = Promise.withResolvers<void>();
    time.soon(() => {
      if (this.#open?.ids === ids) this.#open = undefined;
      closed.resolve();
    });
    return { ids, answer: closed.promise.then(() => send(ids)) };
  }
}
