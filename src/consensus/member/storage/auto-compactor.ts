import type { Slices } from "../../../common/base/index.ts";
import { fail, type Failure } from "../../../wire/proto/index.ts";
import type { Store } from "../../../storage/mvcc/index.ts";
import { revisionOlderThan, type Times } from "../../../state/times/index.ts";
import type { BasicLogger, TextPort } from "../ports.ts";

export type AutoCompactionMode = "periodic" | "revision";

export interface AutoCompactorOptions {
  readonly mode: AutoCompactionMode;
  /** How much history to keep: milliseconds, or a number of revisions. */
  readonly retention: number;
  readonly now: () => number;
  readonly sleep: (ms: number) => Promise<void>;
  readonly store: Pick<Store, "currentRevision" | "compactedRevision">;
  readonly times: Times;
  readonly runSlices: (slices: Slices<number>) => Promise<number>;
  /** Only the leader compacts. */
  readonly state: () => "leading" | "following" | "stopped";
  /** Resolves to undefined, or to the error. */
  readonly compact: (revision: number) => Promise<Failure | undefined>;
  readonly logger: BasicLogger;
  readonly text: TextPort;
}

const HOUR_MS = 3_600_000;
/** Revisions recorded in a period of up to an hour (etcd: `retryDivisor`). */
const LOOKS_PER_PERIOD = 10;
const REVISION_LOOK_MS = 300_000;

/**
 * Automatic compaction, at the intervals of etcd (`api/v3compactor`).
 * Periodic: the period is the retention, but an hour at most. Once in each period, compacts to the
 * newest revision that stored state proves to be as old as the retention. The times of revisions
 * prove that while writes are frequent. A pause between them looks like a jump of the clock, so
 * each member also marks revisions, and stores for how long it has run since.
 * By revision: every five minutes, compacts all but the newest revisions.
 */
export class AutoCompactor {
  readonly #options: AutoCompactorOptions;

  constructor(options: AutoCompactorOptions) {
    this.#options = options;
  }

  run(): Promise<void> {
    return this.#options.mode === "periodic" ? this.#runPeriodic() : this.#runByRevision();
  }

  async #runPeriodic(): Promise<void> {
    const { retention, now, store, times, runSlices } = this.#options;
    const period = Math.min(retention, HOUR_MS);
    const lookMs = period / LOOKS_PER_PERIOD;
    const advance = (): number =>
      times.ages.advance(store, { nowMs: now(), retentionMs: retention });
    let dueAt = now();
    advance();
    while (await this.#sleep(lookMs)) {
      const marked = advance();
      if (!this.#leads || now() < dueAt) continue;
      const age = { ageMs: retention, stepMsMax: lookMs };
      const target = Math.max(marked, await runSlices(revisionOlderThan(times, store, age)));
      if (target > 0 && (await this.#compact(target, lookMs))) dueAt = now() + period;
    }
  }

  async #runByRevision(): Promise<void> {
    const { retention, store } = this.#options;
    let last = 0;
    while (await this.#sleep(REVISION_LOOK_MS)) {
      const target = store.currentRevision - retention;
      if (!this.#leads || target <= 0 || target === last) continue;
      if (await this.#compact(target, REVISION_LOOK_MS)) last = target;
    }
  }

  get #leads(): boolean {
    return this.#options.state() === "leading";
  }

  /** Sleeps. Returns false if the member has stopped. */
  async #sleep(ms: number): Promise<boolean> {
    await this.#options.sleep(ms);
    return this.#options.state() !== "stopped";
  }

  /** Returns whether the history is compacted to the revision, by this call or before it. */
  async #compact(revision: number, retryMs: number): Promise<boolean> {
    const { mode, retention, now, logger, text, compact } = this.#options;
    const fields =
      mode === "periodic"
        ? { revision, "compact-period": text.duration(retention) }
        : { revision, "revision-compaction-retention": retention };
    logger.info(`starting auto ${mode} compaction`, fields);
    const startedAt = now();
    const failure = await compact(revision);
    if (failure === undefined || failure === fail("compacted")) {
      const took = text.duration(now() - startedAt);
      logger.info(`completed auto ${mode} compaction`, { ...fields, took });
      return true;
    }
    logger.warn(`failed auto ${mode} compaction`, {
      ...fields,
      "retry-interval": text.duration(retryMs),
      error: failure.message,
    });
    return false;
  }
}
