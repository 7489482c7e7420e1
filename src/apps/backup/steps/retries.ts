import type { StoreError } from "../../../storage/archive/index.ts";
import type { Context } from "./context.ts";
import type { StoreEffect } from "./events.ts";

const PAUSE_MS = { first: 100, most: 2000 };

/** Repeats reads and uploads until the destination takes them. */
export class Retries {
  readonly #context: Context;
  /** At most a segment and a snapshot, since each waits for the one before. */
  readonly #dueMs = new Map<StoreEffect, number>();
  #pauseMs = PAUSE_MS.first;
  #hasUploaded = false;

  constructor(context: Context) {
    this.#context = context;
  }

  /** A refusal before the first upload is a wrong setting. After it, somebody may mend the cause. */
  failed(effect: StoreEffect, error: StoreError): "again" | "never" {
    const { status, settings, logger, nowMs } = this.#context;
    const isNew = !status.problems.has("destination");
    status.problems.set("destination", error.message);
    status.failures++;
    if (settings.isOnce || (error.problem === "refused" && !this.#hasUploaded)) return "never";
    if (isNew) logger.warn("the destination fails", { error });
    this.#dueMs.set(effect, nowMs + this.#pauseMs);
    this.#pauseMs = Math.min(2 * this.#pauseMs, PAUSE_MS.most);
    return "again";
  }

  succeeded({ isUpload }: { readonly isUpload: boolean }): void {
    const { status, logger } = this.#context;
    this.#hasUploaded ||= isUpload;
    // A destination may have room for segments, but none for the snapshot that waits.
    if (this.#dueMs.size > 0) return;
    this.#pauseMs = PAUSE_MS.first;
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
