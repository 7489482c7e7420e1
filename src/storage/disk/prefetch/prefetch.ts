/**
 * Prefetching for work that reads a whole page file in the order of its keys, as a start does.
 * After updates and compactions, the leaves lie all over the file, and each takes a request to the
 * disk. So if the work's reads are slow, `prefetcher.ts` fills the system's cache. A file that fits
 * is read while the work goes on. For a larger one, or one that only seemed to fit, the work pauses
 * for each window. For a file that is in that cache already, nothing more is read.
 *
 * The result of the work does not depend on any of this:
 *
 * 1. No prefetched byte reaches the work, the page cache or the checksums. The work reads and
 *    checks each page itself.
 * 2. Damage, a failed read and a read that hangs only end the prefetching. To a member's monitor
 *    of the disk, though, that read counts like any other call that hangs.
 */
import type { Slices } from "../../../common/base/index.ts";
import type { Db } from "../../bolt/index.ts";
import type { PageFile } from "../page-file.ts";
import { RunningLoad } from "../slow-reads/file-loader.ts";
import { Prefetcher, type PrefetchLimits } from "./prefetcher.ts";

/** A smaller database has few leaves, and the system's own read-ahead covers most of them. */
const DATABASE_BYTES_MIN = 1024 * 1024;
/** A read from the system's cache takes less than this. Node cannot ask what is cached. */
const CACHED = { ms: 0.03, bytesPerMs: 1_000_000 };
/**
 * Prefetching begins at a score of `due`. A busy machine interrupts single reads, so the score
 * rises only while more than about one read in 16 is slow.
 */
const SCORE = { slow: 16, fast: -1, due: 128 };

export interface PrefetchOptions extends PrefetchLimits {
  /** Milliseconds, with a fraction. */
  readonly now: () => number;
  /**
   * A count that rises when this process reads from a disk, if the system has one. Without it, a
   * slow processor can pass for a disk, which costs up to two needless passes over the cached file.
   */
  readonly diskReads?: () => number;
  /** Makes the work pause for a file that fits, too, since its blocking reads would delay requests. */
  readonly isServing?: boolean;
  /** Called if prefetching has ended early. */
  readonly onError?: (error: unknown) => void;
}

/** Adds prefetching to `work`. Nothing may be committed while it runs. */
export function* prefetching<T>(
  { file, db }: { readonly file: PageFile; readonly db: Db },
  work: Slices<T>,
  options: PrefetchOptions,
): Slices<T> {
  if (db.sizeInPages * db.pageSize < DATABASE_BYTES_MIN) return yield* work;
  let prefetcher: Prefetcher | undefined;
  let state: "timing" | "prefetching" | "ended" = "timing";
  let score = 0;
  let slowPage = 0;
  let diskReads = options.diskReads?.();
  const onRead = (offset: number, bytes: number, tookMs: number): void => {
    const isSlow = tookMs > CACHED.ms + bytes / CACHED.bytesPerMs;
    if (isSlow) slowPage = Math.floor(offset / db.pageSize);
    score = Math.max(0, score + (isSlow ? SCORE.slow : SCORE.fast));
  };
  const onLoaded = (): void => {
    if (state === "prefetching") state = "timing";
    score = 0;
    diskReads = options.diskReads?.();
  };
  const giveUp = (error: unknown): void => {
    if (state !== "ended") options.onError?.(error);
    state = "ended";
  };
  /** Resolves when the work may go on. */
  const prefetch = async (): Promise<void> => {
    state = "prefetching";
    if (prefetcher === undefined) {
      prefetcher = new Prefetcher(file, db, options);
      await prefetcher.readLayout();
      if (prefetcher.fits) {
        const loaded = prefetcher.readAll().then(onLoaded, giveUp);
        return options.isServing ? loaded : undefined;
      }
    }
    await prefetcher.readWindow(slowPage);
    onLoaded();
  };
  file.timeReads({ now: options.now, onRead });
  try {
    for (let step = work.next(); ; step = work.next()) {
      if (step.done === true) return step.value;
      yield step.value;
      if (state !== "timing" || score < SCORE.due) continue;
      score = 0;
      if (diskReads !== undefined && diskReads === options.diskReads?.()) continue;
      yield new RunningLoad(slowPage, prefetch().catch(giveUp));
    }
  } finally {
    state = "ended";
    prefetcher?.stop();
    file.timeReads(undefined);
  }
}
