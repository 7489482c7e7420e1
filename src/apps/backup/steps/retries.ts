import { backoffMs } from "../../../common/base/index.ts";
import type { StoreError } from "../../../storage/archive/index.ts";
import type { Context } from "./context.ts";
import type { StoreEffect } from "./events.ts";

const BACKOFF = { firstMs: 100, maxMs: 2000 };

/**
 * Repeats failed reads and uploads of the destination, with growing pauses, until they succeed or
 * `failed` finds the failure final.
 */
export class Retries {
  readonly #context: Context;
  /**
   * When each failed effect is tried again. Of uploads it holds at most one segment and one
   * snapshot, since each upload waits for the previous one of its kind.
   */
  readonly #dueMs = new Map<StoreEffect, number>();
  #pauses = 0;
  #hasUploaded = false;

  constructor(context: Context) {
    this.#context = context;
  }

  /**
   * Decides whether to retry, and schedules the retry. `--once` never retries. A refusal before the
   * first upload means a wrong setting, and is final. After the first upload a refusal is retried,
   * since an operator may fix its cause.
   */
  failed(effect: StoreEffect, error: StoreError): "again" | "never" {
    const { status, settings, logger, nowMs } = this.#context;
    const isNew = !status.problems.has("destination");
    status.problems.set("destination", error.message);
    status.failures++;
    if (settings.isOnce || (error.problem === "refused" && !this.#hasUploaded)) return "never";
    if (isNew) logger.warn("the destination fails", { error });
    this.#dueMs.set(effect, nowMs + backoffMs(BACKOFF, this.#pauses++));
    return "again";
  }

  succeeded({ isUpload }: { readonly isUpload: boolean }): void {
    const { status, logger } = this.#context;
    this.#hasUploaded ||= isUpload;
    // The failure is not over while a retry is pending: the destination may have space for
    // segments, but not for the waiting snapshot.
    if (this.#dueMs.size > 0) return;
    this.#pauses = 0;
    if (status.problems.delete("destination")) logger.info("the destination works again");
  }

  advance(): void {
    for (const [effect, dueMs] of this.#dueMs) {
      if (!this.#context.hasReached(dueMs)) continue;
      this.#dueMs.delete(effect);
      this.#context.emit(effect);
    }
  }
}
