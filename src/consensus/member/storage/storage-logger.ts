import type { Db } from "../../../storage/bolt/index.ts";
import type { CompactionResult } from "../../../storage/mvcc/index.ts";
import type { BasicLogger, PageFilePort, TextPort, TimePort } from "../ports.ts";

/**
 * Sending a snapshot to a client counts as slow if it takes longer than this time, and is also
 * below the rate that follows.
 */
const SENDING_MS = 30_000;
const SENDING_BYTES_PER_MS = (100 * 1024 * 1024) / 1000;

export interface StorageLoggerOptions {
  readonly db: Db;
  readonly pageFile: Pick<PageFilePort, "path">;
  readonly logger: BasicLogger;
  readonly text: TextPort;
  readonly time: TimePort;
}

/** A snapshot that is being sent to a client. */
export interface Sending {
  /** All bytes were sent. */
  sent(): void;
  /** The transfer has ended, complete or not. */
  over(): void;
}

/** Log lines about work on the page file. Their texts are etcd's. */
export class StorageLogger {
  readonly #options: StorageLoggerOptions;

  constructor(options: StorageLoggerOptions) {
    this.#options = options;
  }

  compacted({ revision, deleted, hash }: CompactionResult, tookMs: number): void {
    const { logger, text } = this.#options;
    logger.info("finished scheduled compaction", {
      "compact-revision": revision,
      took: text.duration(tookMs),
      "number-of-keys-compacted": deleted,
      hash: hash?.hash,
      ...this.#sizes(),
    });
    if (hash === undefined) {
      logger.info("previous compaction was interrupted, skip storing compaction hash value");
      return;
    }
    const { hashRevision, compactRevision } = hash;
    logger.info("storing new hash", {
      hash: hash.hash,
      revision: hashRevision,
      "compact-revision": compactRevision,
    });
  }

  /**
   * Logs the start of a defragmentation. Returns a function that logs its end, given the
   * milliseconds that it took.
   */
  defragmenting(): (tookMs: number) => void {
    const { db, logger, text } = this.#options;
    const { path } = this.#options.pageFile;
    const before = sizesOf(db);
    logger.info("defragmenting", { path, ...this.#sizes() });
    return (tookMs) => {
      const took = text.duration(tookMs);
      logger.info("finished defragmenting directory", { path, ...this.#sizes(before), took });
    };
  }

  /** Logs that a client begins to receive the page file, whose storage version is `version`. */
  sending(bytes: number, version: string): Sending {
    const { logger, text, time } = this.#options;
    const about = { "total-bytes": bytes, size: text.bytes(bytes) };
    const storage = { "storage-version": version };
    const begun = time.now();
    let isOver = false;
    logger.info("sending database snapshot to client", { ...about, ...storage });
    void this.#warnOfSending(bytes, begun, () => isOver);
    return {
      sent: () => {
        const took = text.duration(time.now() - begun);
        const message = "successfully sent database snapshot to client";
        logger.info(message, { ...about, took, ...storage });
      },
      over: () => {
        isOver = true;
      },
    };
  }

  /** Warns of a slow transfer: a client that does not read keeps pages from being reused. */
  async #warnOfSending(bytes: number, begun: number, isOver: () => boolean): Promise<void> {
    const { logger, text, time } = this.#options;
    for (;;) {
      await time.sleep(Math.max(SENDING_MS, bytes / SENDING_BYTES_PER_MS));
      if (isOver()) return;
      logger.warn("snapshotting taking too long to transfer", {
        taking: text.duration(time.now() - begun),
        bytes,
        size: text.bytes(bytes),
      });
    }
  }

  /** The sizes, and their differences to earlier ones. */
  #sizes(before?: Sizes): object {
    const { db, text } = this.#options;
    const { all, inUse } = sizesOf(db);
    return {
      "current-db-size-bytes-diff": before && all - before.all,
      "current-db-size-bytes": all,
      "current-db-size": text.bytes(all),
      "current-db-size-in-use-bytes-diff": before && inUse - before.inUse,
      "current-db-size-in-use-bytes": inUse,
      "current-db-size-in-use": text.bytes(inUse),
    };
  }
}

interface Sizes {
  readonly all: number;
  readonly inUse: number;
}

function sizesOf(db: Db): Sizes {
  return { all: db.sizeInPages * db.pageSize, inUse: db.inUseBytes };
}
