import { formatDuration } from "../../common/base/index.ts";
import type { Family } from "../../common/observe/index.ts";
import { counter, gauge } from "../shared/index.ts";

/** The age of a healthy backup, beyond the time between two uploads. */
const GRACE_MS = { log: 60_000, snapshots: 30 * 60_000 };

interface Intervals {
  readonly uploadIntervalMs: number;
  readonly snapshotIntervalMs: number;
}

/** How a backup is doing. The parts write here, and `/metrics` and `/health` read. */
export class Status {
  /** The destination has every write that was acknowledged before this time. */
  completeMs = Date.now();
  lastUploadMs: number | undefined;
  lastSnapshotMs: number | undefined;
  revision: number | undefined;
  isFollowing = false;
  /** The servers send no log. */
  isSnapshotsOnly = false;
  bufferedBytes = 0;
  uploadedBytes = 0;
  failures = 0;
  gaps = 0;
  /** The last failure on each side, until that side works again. */
  readonly problems = new Map<"cluster" | "destination", string>();
  readonly #intervals: Intervals;

  constructor(intervals: Intervals) {
    this.#intervals = intervals;
  }

  get #ageMsMax(): number {
    const { uploadIntervalMs, snapshotIntervalMs } = this.#intervals;
    return this.isSnapshotsOnly
      ? snapshotIntervalMs + GRACE_MS.snapshots
      : uploadIntervalMs + GRACE_MS.log;
  }

  get #ageMs(): number {
    return Math.max(0, Date.now() - this.completeMs);
  }

  /** Why the backup is not healthy; undefined if it is. */
  get illness(): string | undefined {
    if (this.#ageMs <= this.#ageMsMax) return undefined;
    const age = formatDuration(Math.round(this.#ageMs / 1000) * 1000);
    return [`the backup is ${age} old`, ...this.problems.values()].join("; ");
  }

  metrics(): Family[] {
    const seconds = (ms: number | undefined): number | undefined => ms && ms / 1000;
    return [
      gauge(
        "quord_backup_age_seconds",
        "Time since the destination was last known to have every write. Low for an idle cluster.",
        seconds(this.#ageMs),
      ),
      gauge(
        "quord_backup_age_limit_seconds",
        "The age above which the backup is not healthy.",
        seconds(this.#ageMsMax),
      ),
      gauge(
        "quord_backup_last_upload_timestamp_seconds",
        "When the last object was stored.",
        seconds(this.lastUploadMs),
      ),
      gauge(
        "quord_backup_last_snapshot_timestamp_seconds",
        "When the newest stored snapshot was taken.",
        seconds(this.lastSnapshotMs),
      ),
      gauge("quord_backup_revision", "The newest stored revision.", this.revision),
      gauge("quord_backup_following", "Whether a member sends its log.", this.isFollowing),
      gauge("quord_backup_buffered_bytes", "Memory of entries that wait.", this.bufferedBytes),
      counter("quord_backup_uploaded_bytes_total", "Bytes of stored objects.", this.uploadedBytes),
      counter(
        "quord_backup_failures_total",
        "Uploads, snapshots and deletions that failed.",
        this.failures,
      ),
      counter(
        "quord_backup_gaps_total",
        "Times that the log did not go on from the backup, so that a timeline was begun.",
        this.gaps,
      ),
    ];
  }
}
