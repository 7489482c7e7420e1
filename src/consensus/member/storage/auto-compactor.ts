import { fail, type Failure } from "../../../wire/proto/index.ts";
import type { BasicLogger, TextPort } from "../ports.ts";

export type AutoCompactionMode = "periodic" | "revision";

export interface AutoCompactorOptions {
  readonly mode: AutoCompactionMode;
  /** How much history to keep: milliseconds, or a number of revisions. */
  readonly retention: number;
  readonly now: () => number;
  readonly sleep: (ms: number) => Promise<void>;
  readonly revision: () => number;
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
 * Automatic compaction, by the rules of etcd (`api/v3compactor`).
 * Periodic: the period is the retention, but an hour at most. Records the current revision ten
 * times in each period. After one whole retention, and then once in each period, compacts to the
 * oldest recorded revision.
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
    const { retention, now, revision } = this.#options;
    const interval = Math.min(retention, HOUR_MS);
    const lookMs = interval / LOOKS_PER_PERIOD;
    const notesMax = Math.floor(retention / lookMs) + 1;
    const notes: number[] = [];
    let last = 0;
    let succeededAt = now();
    // The first compaction comes after the whole time for which history is kept.
    let wait = retention;
    for (;;) {
      notes.push(revision());
      if (notes.length > notesMax) notes.shift();
      if (!(await this.#sleep(lookMs))) return;
      const target = notes[0]!;
      if (!this.#leads || now() - succeededAt < wait || target === last) continue;
      wait = interval;
      if (!(await this.#compact(target, lookMs))) continue;
      last = target;
      succeededAt = now();
    }
  }

  async #runByRevision(): Promise<void> {
    const { retention, revision } = this.#options;
    let last = 0;
    while (await this.#sleep(REVISION_LOOK_MS)) {
      const target = revision() - retention;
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
