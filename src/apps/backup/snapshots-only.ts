import { RunWriter, type Snapshot } from "../../storage/archive/index.ts";
import type { FollowerOptions } from "./follower.ts";
import type { Link } from "./link.ts";
import { ageMsOf, fetchSnapshot } from "./snapshot-file.ts";

/** The backup of servers that do not send their log: a snapshot at each interval. */
export class SnapshotsOnly {
  readonly #options: FollowerOptions;
  #last: Snapshot | undefined;
  #lookedMs: number;
  #writer: RunWriter | undefined;

  constructor(options: FollowerOptions, last: Snapshot | undefined) {
    this.#options = options;
    this.#last = last;
    this.#lookedMs = last?.timeMs ?? 0;
  }

  get dueInMs(): number {
    const { snapshotIntervalMs, isOnce } = this.#options;
    return isOnce ? 0 : Math.max(0, snapshotIntervalMs - ageMsOf(this.#lookedMs));
  }

  /** Stores a snapshot, unless the member is where it was at the last one. */
  async take(link: Link): Promise<void> {
    const { destination, status, logger, tempDir, isOnce, checkCluster } = this.#options;
    const clusterId = await link.caughtUp();
    await checkCluster(clusterId);
    const file = await fetchSnapshot(link.snapshot(), tempDir);
    const { index, revision, timeMs } = file;
    const last = this.#last;
    try {
      if (index === last?.index && revision === last.revision) {
        logger.info("nothing has changed since the last snapshot", { revision });
      } else {
        // Only a restore makes a cluster go back.
        if (last && (index < last.index || revision < last.revision)) this.#writer = undefined;
        const writer = (this.#writer ??= new RunWriter(destination.archive, clusterId));
        const facts = { index, revision, timeMs, settings: undefined };
        this.#last = await destination.upload(() => writer.putSnapshot(file.chunks(), facts));
      }
    } finally {
      await file.close();
    }
    status.completeMs = this.#lookedMs = timeMs;
    status.revision = revision;
    status.problems.delete("cluster");
    if (!isOnce) await destination.prune();
  }
}
