import type { Db } from "../../../storage/bolt/index.ts";
import type { State } from "../../../state/apply/index.ts";
import type { Applier } from "../writes/applier.ts";
import type { Compactor } from "./compactor.ts";
import type { MemberMetrics } from "../checks/metrics.ts";
import type { PageCommitter } from "./page-committer.ts";
import type { TimePort } from "../ports.ts";
import type { StorageLogger } from "./storage-logger.ts";

/** A client's defragmentation waits for any snapshot if it would free this share of the file. */
const WORTH_WAITING_SHARE = 1 / 32;
/** How often it looks whether that snapshot has ended. */
const PINNED_POLL_MS = 20;

export interface MaintenanceOptions {
  readonly state: State;
  readonly db: Db;
  readonly pages: Pick<
    PageCommitter,
    | "compactedTxid"
    | "compactionOperations"
    | "durable"
    | "isCutDue"
    | "requestCommit"
    | "requestCut"
    | "space"
    | "written"
  >;
  readonly compactor: Pick<Compactor, "finished">;
  readonly applier: Pick<Applier, "wake">;
  readonly storageLogger: StorageLogger;
  readonly metrics: MemberMetrics;
  readonly time: TimePort;
  readonly isStopped: () => boolean;
}

/** Work on the page file that a client or another part of the member waits for. */
export class Maintenance {
  readonly #options: MaintenanceOptions;

  constructor(options: MaintenanceOptions) {
    this.#options = options;
  }

  /**
   * Resolves when everything applied before this call is in the durable page file, or when the
   * member has stopped.
   */
  async committed(): Promise<void> {
    const { state, pages } = this.#options;
    const index = state.appliedIndex;
    pages.requestCommit();
    await this.#commitUntil(() => pages.durable.index >= index);
  }

  /** Commits without waiting for the interval, until the condition holds or the member stops. */
  async #commitUntil(isDone: () => boolean, pauseMs = (): number => 1): Promise<void> {
    const { pages, applier, time, isStopped } = this.#options;
    while (!isDone() && !isStopped()) {
      pages.requestCommit();
      applier.wake();
      await time.sleep(pauseMs());
    }
  }

  /** Resolves when all records that the compaction removes are gone from the durable page file. */
  async compacted(revision: number): Promise<void> {
    await this.#options.compactor.finished(revision);
    await this.#removalsCommitted();
  }

  /** Resolves when the durable page file shows all entries and compactions before this call. */
  async settled(): Promise<void> {
    await this.#compactionsCommitted();
    await this.committed();
  }

  #compactionsCommitted(): Promise<void> {
    const { compactionsPending, compactedRevision } = this.#options.state.store;
    return compactionsPending > 0 ? this.compacted(compactedRevision) : this.#removalsCommitted();
  }

  async #removalsCommitted(): Promise<void> {
    const { pages } = this.#options;
    const operations = pages.compactionOperations;
    await this.#commitUntil(() => pages.durable.compactionOperations >= operations);
  }

  /** Commits without pauses while the repacking of a nearly full file has pages to free. */
  repack(): Promise<void> {
    const { db, pages } = this.#options;
    return this.#commitUntil(() => pages.space !== "tight" || !db.canRepack("tight"));
  }

  /**
   * Makes the file as small as it can be, and clears its free pages. That includes what earlier
   * compactions remove, and the pages that a snapshot is reading, so it waits for both. If the open
   * snapshots have nothing that is compacted, and less than `worthWaitingShare` of the file is to
   * gain, it only clears. Resolves to false if the member has stopped meanwhile.
   */
  async defragment(worthWaitingShare = WORTH_WAITING_SHARE): Promise<boolean> {
    const { state, db, pages, time, metrics, storageLogger, isStopped } = this.#options;
    await this.#compactionsCommitted();
    await this.#commitUntil(() => !state.times.wantsPruning);
    await this.committed();
    const begun = time.now();
    const finished = storageLogger.defragmenting();
    metrics.storage.defragmenting++;
    const gainsMuch = db.inUseBytes < (1 - worthWaitingShare) * db.sizeInPages * db.pageSize;
    // This ends only while nothing is pinned. So either way, all compacted values are then in
    // unused pages.
    if (db.pins === 0 || gainsMuch || db.isPinnedBefore(pages.compactedTxid)) db.defragment();
    await this.#commitUntil(
      () => !db.isDefragmenting,
      () => (db.pins > 0 ? PINNED_POLL_MS : 1),
    );
    await pages.written();
    pages.requestCut();
    await this.#commitUntil(() => !pages.isCutDue);
    metrics.storage.defragmenting--;
    if (isStopped()) return false;
    metrics.storage.defragment.observe((time.now() - begun) / 1000);
    finished(time.now() - begun);
    return true;
  }
}
