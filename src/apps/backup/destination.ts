import type { Logger } from "../../common/observe/index.ts";
import { sleep } from "../../common/timers/index.ts";
import {
  type Archive,
  ArchiveError,
  checkKeys,
  type Piece,
  readCatalog,
  readTip,
  Retention,
  type Snapshot,
  StoreError,
  type Tip,
} from "../../storage/archive/index.ts";
import type { Status } from "./status.ts";

const PAUSE_MS_FIRST = 100;
const PAUSE_MS_MAX = 2000;

export interface DestinationOptions {
  readonly archive: Archive;
  /** 0 keeps everything. */
  readonly retentionMs: number;
  readonly isOnce: boolean;
  readonly status: Status;
  readonly logger: Logger;
}

/** What earlier runs have left. Tip and snapshot are those of the newest timeline. */
export interface Inheritance {
  readonly clusterId: bigint | undefined;
  readonly tip: Tip | undefined;
  readonly snapshot: Snapshot | undefined;
}

/** The archive for a process that outlives its outages. */
export class Destination {
  readonly #options: DestinationOptions;
  readonly #retention: Retention;
  #hasUploaded = false;

  constructor(options: DestinationOptions) {
    this.#options = options;
    const { retentionMs, isOnce } = options;
    this.#retention = new Retention({ keepMs: retentionMs || Infinity, mayShorten: false, isOnce });
  }

  get archive(): Archive {
    return this.#options.archive;
  }

  /** Rejects if the archive has backups of a cluster other than `writer`, or needs another key. */
  read(writer?: bigint): Promise<Inheritance> {
    const { archive, status, logger } = this.#options;
    return this.#persist(async () => {
      const catalog = await readCatalog(archive, { writer });
      checkKeys(archive, catalog);
      const { clusterId, timelines } = catalog;
      const newest = timelines.at(-1);
      if (newest === undefined) return { clusterId, tip: undefined, snapshot: undefined };
      const snapshot = newest.snapshots.at(-1);
      // A time in the future would keep the alert silent.
      status.completeMs = status.lastUploadMs = Math.min(newest.lastMs, Date.now());
      status.lastSnapshotMs = snapshot?.timeMs;
      status.revision = newest.lastRevision;
      const tip = await readTip(archive, newest).catch((error: unknown) => {
        if (!(error instanceof ArchiveError)) throw error;
        logger.warn("cannot continue the newest timeline", { error });
        return undefined;
      });
      return { clusterId, tip, snapshot };
    });
  }

  /** Repeats `put` until the object is stored. */
  async upload<P extends Piece>(put: () => Promise<P>): Promise<P> {
    const { status, logger } = this.#options;
    const piece = await this.#persist(put);
    this.#hasUploaded = true;
    status.lastUploadMs = Date.now();
    status.uploadedBytes += piece.bytes;
    const { name, bytes, revision } = piece;
    if (piece.kind === "snapshot") {
      status.lastSnapshotMs = piece.timeMs;
      logger.info("stored a snapshot", { name, bytes, revision });
    } else logger.debug("stored entries", { name, bytes, revision });
    return piece;
  }

  /** Deletes what has expired. A failure stops no backup, but fails `--once`. */
  async prune(): Promise<void> {
    const { archive, isOnce, status, logger } = this.#options;
    try {
      const now = { wallMs: Date.now(), steadyMs: performance.now() };
      const pruned = await this.#retention.prune(archive, await readCatalog(archive), now);
      const objects = pruned.deleted.length;
      if (pruned.warning !== undefined) logger.warn(pruned.warning);
      if (pruned.refusal) logger.warn("cannot delete expired objects", { error: pruned.refusal });
      if (objects > 0) logger.info("deleted expired objects", { objects });
    } catch (error) {
      if (isOnce || archive.signal?.aborted) throw error;
      status.failures++;
      logger.warn("cannot delete expired objects", { error });
    }
  }

  /** A refusal before the first upload is a wrong setting. After it, somebody may mend the cause. */
  async #persist<T>(work: () => Promise<T>): Promise<T> {
    const { archive, isOnce, status, logger } = this.#options;
    for (let pauseMs = PAUSE_MS_FIRST; ; pauseMs = Math.min(2 * pauseMs, PAUSE_MS_MAX)) {
      try {
        const result = await work();
        if (status.problems.delete("destination")) logger.info("the destination works again");
        return result;
      } catch (error) {
        if (!(error instanceof StoreError)) throw error;
        const isNew = !status.problems.has("destination");
        status.problems.set("destination", error.message);
        status.failures++;
        // Retention otherwise follows a snapshot, for which there is no room.
        if (isNew && error.problem === "full") await this.prune();
        if (isOnce || (error.problem === "refused" && !this.#hasUploaded)) throw error;
        if (isNew) logger.warn("the destination fails", { error });
      }
      await sleep(pauseMs, archive.signal);
      archive.signal?.throwIfAborted();
    }
  }
}
