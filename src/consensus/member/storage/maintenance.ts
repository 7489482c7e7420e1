import type { Db } from "../../../storage/bolt/index.ts";
import type { State } from "../../../state/apply/index.ts";
import type { Applier } from "../writes/applier.ts";
import type { Compactor } from "./compactor.ts";
import { HashedImage, PinnedImage } from "./image.ts";
import type { MemberMetrics } from "../checks/metrics.ts";
import type { PageCommitter } from "./page-committer.ts";
import type { HashPort, PageFilePort, TimePort } from "../ports.ts";
import type { StorageLogger } from "./storage-logger.ts";

export interface MaintenanceOptions {
  readonly state: State;
  readonly db: Db;
  readonly pageFile: PageFilePort;
  readonly pages: Pick<
    PageCommitter,
    "compactionOperations" | "durable" | "isCutDue" | "requestCommit" | "written"
  >;
  readonly compactor: Pick<Compactor, "finished">;
  readonly applier: Pick<Applier, "wake">;
  readonly storageLogger: StorageLogger;
  readonly metrics: MemberMetrics;
  readonly time: TimePort;
  readonly sha256: () => HashPort;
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
  async #commitUntil(isDone: () => boolean): Promise<void> {
    const { pages, applier, time, isStopped } = this.#options;
    while (!isDone() && !isStopped()) {
      pages.requestCommit();
      applier.wake();
      await time.sleep(1);
    }
  }

  /** Resolves when all records that the compaction removes are gone from the durable page file. */
  async compacted(revision: number): Promise<void> {
    const { compactor, pages } = this.#options;
    await compactor.finished(revision);
    const operations = pages.compactionOperations;
    await this.#commitUntil(() => pages.durable.compactionOperations >= operations);
  }

  /** Gives free pages of the file back to the file system, until moving pages gains no more. */
  async defragment(): Promise<void> {
    const { db, pages, time, metrics, storageLogger } = this.#options;
    await this.committed();
    const begun = time.now();
    const finished = storageLogger.defragmenting();
    metrics.storage.defragmenting++;
    db.defragment();
    await this.#commitUntil(() => !db.isDefragmenting);
    await pages.written();
    await this.#commitUntil(() => !pages.isCutDue);
    metrics.storage.defragmenting--;
    metrics.storage.defragment.observe((time.now() - begun) / 1000);
    finished(time.now() - begun);
  }

  /** An image of everything applied before this call. The caller has to close it. */
  async openSnapshot(): Promise<HashedImage> {
    const { db, pageFile, sha256 } = this.#options;
    await this.committed();
    const image = new PinnedImage(db.pin(), pageFile.open());
    return new HashedImage(image.hold(), sha256());
  }
}
