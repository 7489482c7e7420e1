import { PageMiss } from "../../../common/base/index.ts";
import type { CompactionResult, Store } from "../../../storage/mvcc/index.ts";
import type { MemberMetrics } from "../checks/metrics.ts";
import type { PageLoader, TimePort } from "../ports.ts";
import type { SpaceGauge } from "../space/space-gauge.ts";
import type { Slicer } from "../work/slices.ts";
import type { CompactedSlice, PageCommitter } from "./page-committer.ts";

type Job = ReturnType<Store["runCompaction"]>;
type JobStep = ReturnType<Job["next"]>;

/**
 * Compaction slows down while clients write, unless it is urgent. Pauses between batches
 * are then `pauses` times as long, and each slice is followed by a pause, so that a request waits
 * for one slice at most. That pause lasts at least `slices` times the slice, because a member that
 * is short of CPU time would otherwise fall behind with its entries. After `maxMs` these pauses
 * end, so that compaction is finished before the next one is due.
 */
const CALM = { pauses: 4, slicePauseMs: 10, slices: 5, maxMs: 120_000 };
/** Clients count as writing for this long after a write. At a light load, few slices meet one. */
const WRITING_MS = 100;
/**
 * A slice that takes longer than `ms`, as when it waits for a busy disk, is followed by an equally
 * long pause. A write needs several turns, and would otherwise wait for such a slice in each.
 */
const SLOW_SLICE = { ms: 10, pauseMsMax: 100 };
/**
 * On a busy node each step waits for a processor and for a long turn, however short its pause was
 * meant to be. So a step that comes late goes on with further slices for `share` of its delay, up
 * to `slicesMax` in all. Requests have had the rest of that time.
 */
const LATE = { share: 1 / CALM.slices, slicesMax: 4 };
/** Older reads and watchers may take seconds, so from `afterMs` on they are polled at intervals. */
const LONG_WAIT = { afterMs: 20, pauseMs: 10 };

function pauseAfterSlice(sliceMs: number, { mayTakeLong }: { mayTakeLong: boolean }): number {
  if (!mayTakeLong && sliceMs <= SLOW_SLICE.ms) return 0;
  const pauseMs = mayTakeLong ? Math.max(CALM.slicePauseMs, CALM.slices * sliceMs) : sliceMs;
  return Math.min(pauseMs, SLOW_SLICE.pauseMsMax);
}

/**
 * Decides when the work of the store's compactions is done: a batch of records, a pause, the next
 * batch. The applier calls each step between entries. `Compactions` in `mvcc` does the work.
 *
 * Invariant: the pace changes no key and no hash. The entry alone decides which revisions are
 * refused, and after a crash or a snapshot the stored mark makes the removal run again.
 */
export class Compactor {
  readonly #store: Store;
  readonly #pages: Pick<PageCommitter, "compact">;
  readonly #slicer: Slicer;
  readonly #time: TimePort;
  readonly #pauseMs: number;
  readonly #space: Pick<SpaceGauge, "isShort" | "isFileNearlyFull">;
  readonly #wake: () => void;
  readonly #metrics: MemberMetrics;
  readonly #onDone: (result: CompactionResult, tookMs: number) => void;
  #begunAt = 0;
  /** How long the steps of this compaction have taken so far. */
  #workMs = 0;
  /** When the last pause after a batch ended, or the compaction began. */
  #batchBegunAt = 0;
  /** When the next step should begin. Infinity while it waits for the disk, which is no delay. */
  #stepDueAt = Number.POSITIVE_INFINITY;
  #job: Job | undefined;
  #loader: PageLoader | undefined;
  #isResting = false;
  /** The revision of the store after the latest entries, and when it last changed. */
  #revision: number;
  #writtenAt = Number.NEGATIVE_INFINITY;
  #waiting: { revision: number; done: () => void }[] = [];
  /** All compactions up to this revision are finished. */
  #finishedRevision = -1;

  constructor(options: {
    store: Store;
    pages: Pick<PageCommitter, "compact">;
    slicer: Slicer;
    time: TimePort;
    compactionPauseMs: number;
    space: Pick<SpaceGauge, "isShort" | "isFileNearlyFull">;
    wake: () => void;
    metrics: MemberMetrics;
    onDone: (result: CompactionResult, tookMs: number) => void;
  }) {
    this.#store = options.store;
    this.#revision = options.store.currentRevision;
    this.#pages = options.pages;
    this.#slicer = options.slicer;
    this.#time = options.time;
    this.#pauseMs = options.compactionPauseMs;
    this.#space = options.space;
    this.#wake = options.wake;
    this.#metrics = options.metrics;
    this.#onDone = options.onDone;
  }

  get isDue(): boolean {
    return !this.#isResting && (this.#job !== undefined || this.#store.compactionsPending > 0);
  }

  /** Entries were applied. */
  applied(): void {
    const { currentRevision } = this.#store;
    if (currentRevision !== this.#revision) this.#writtenAt = this.#time.now();
    this.#revision = currentRevision;
  }

  /** Resolves when the compaction to the revision, or a later one, is finished. */
  finished(revision: number): Promise<void> {
    if (this.#finishedRevision >= revision) return Promise.resolve();
    return new Promise((done) => this.#waiting.push({ revision, done }));
  }

  /** A snapshot of the leader has replaced the store. */
  restart(): void {
    this.#endJob();
    if (this.#store.compactionsPending > 0) this.#wake();
    else this.#finish(this.#store.compactedRevision);
  }

  /**
   * Runs one slice of the compaction, or a few if it is late, and begins a compaction if none is
   * under way. Unless that was the last slice, a pause follows, in which requests are served.
   */
  async step(pausing: () => void): Promise<void> {
    const begun = this.#time.now();
    if (this.#job === undefined) {
      this.#begunAt = this.#batchBegunAt = this.#stepDueAt = begun;
      this.#workMs = 0;
      this.#job = this.#store.runCompaction(() => (this.#isUrgent ? "urgent" : "usual"));
    }
    const { step, write, sliceMs } = this.#runSlices(this.#job, begun);
    const stepMs = this.#time.now() - begun;
    this.#workMs += stepMs;
    this.#metrics.storage.compactionStepMs.observe(stepMs);
    if (step.done === true) {
      this.#endJob();
      this.#measure(step.value);
      this.#finish(step.value.revision);
      return;
    }
    if (step.value === "indexed") this.#metrics.storage.indexCompactionMs.observe(this.#workMs);
    if (step.value instanceof PageMiss) {
      if (step.value.isSlow) this.#stepDueAt = Number.POSITIVE_INFINITY;
      // Entries are applied while the page is loaded.
      this.#loader ??= this.#slicer.loader();
      return this.#rest(this.#loader.load(step.value).then(() => write));
    }
    const mayTakeLong = this.#mayTakeLong();
    const pauseMs = Math.max(
      step.value === "pinned" && begun - this.#begunAt > LONG_WAIT.afterMs ? LONG_WAIT.pauseMs : 0,
      step.value === "batch" ? this.#endBatch({ mayTakeLong }) : 0,
      pauseAfterSlice(sliceMs, { mayTakeLong }),
    );
    this.#stepDueAt = write === undefined ? begun + stepMs + pauseMs : Number.POSITIVE_INFINITY;
    if (pauseMs > 0) this.#rest(this.#time.sleep(pauseMs).then(() => write));
    else if (write !== undefined) this.#rest(write);
    else await this.#slicer.giveWay(undefined, pausing);
  }

  /** Returns the last slice, and the time of the longest: the step's delay has paid for the rest. */
  #runSlices(job: Job, begun: number): CompactedSlice<JobStep> & { readonly sliceMs: number } {
    const until = begun + LATE.share * (begun - this.#stepDueAt);
    for (let slices = 1, from = begun, sliceMs = 0; ; slices++) {
      const slice = this.#pages.compact(() => job.next());
      const now = this.#time.now();
      sliceMs = Math.max(sliceMs, now - from);
      from = now;
      const mayGoOn = slice.step.value === undefined && slice.hasRoom === true;
      if (!mayGoOn || slices === LATE.slicesMax || now >= until) return { ...slice, sliceMs };
    }
  }

  #endJob(): void {
    this.#job = undefined;
    this.#loader?.end();
  }

  /**
   * Returns the pause before the next batch, in milliseconds. With `mayTakeLong` it is
   * `CALM.pauses` times the configured pause. Otherwise the time that this batch took is subtracted
   * from the configured pause, since requests were served between its slices too.
   */
  #endBatch({ mayTakeLong }: { readonly mayTakeLong: boolean }): number {
    const now = this.#time.now();
    const restMs = Math.max(0, this.#pauseMs - (now - this.#batchBegunAt));
    const pauseMs = mayTakeLong ? this.#pauseMs * CALM.pauses : restMs;
    this.#batchBegunAt = now + pauseMs;
    return pauseMs;
  }

  #measure(result: CompactionResult): void {
    const now = this.#time.now();
    this.#metrics.storage.compactionTotalMs.observe(now - this.#begunAt);
    this.#metrics.storage.compactedKeys += result.deleted;
    this.#metrics.storage.compactionEndedAt = now;
    this.#onDone(result, now - this.#begunAt);
  }

  #rest(pause: Promise<void>): void {
    // A flag marks the pause. A timer may fire a little early, so a comparison with the clock could
    // find the pause unfinished.
    this.#isResting = true;
    void pause.then(() => {
      this.#isResting = false;
      this.#wake();
    });
  }

  /**
   * Whether the compaction should slow down: clients have written within `WRITING_MS`, the
   * compaction is not urgent, and it has run for less than `CALM.maxMs`.
   */
  #mayTakeLong(): boolean {
    const now = this.#time.now();
    const isBusy = now - this.#writtenAt < WRITING_MS;
    const isEarly = now - this.#begunAt < CALM.maxMs;
    return isBusy && isEarly && !this.#isUrgent;
  }

  get #isUrgent(): boolean {
    return this.#waiting.length > 0 || this.#space.isShort || this.#space.isFileNearlyFull;
  }

  #finish(revision: number): void {
    this.#finishedRevision = Math.max(this.#finishedRevision, revision);
    const done = this.#waiting.filter((waiter) => waiter.revision <= revision);
    this.#waiting = this.#waiting.filter((waiter) => waiter.revision > revision);
    for (const waiter of done) waiter.done();
    if (this.#store.compactionsPending > 0) this.#wake();
  }
}
