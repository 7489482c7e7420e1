import { formatDuration } from "../../../common/base/index.ts";
import type { Family } from "../../../common/observe/index.ts";
import { counter, gauge } from "../../shared/index.ts";

/** How much older than the time between two uploads a backup may be, and still count as healthy. */
const GRACE_MS = { log: 60_000, snapshots: 30 * 60_000 };

/** If a check has not passed for this long, the destination counts as not answering. */
export const CHECKED_MS_MAX = { probe: 45_000, list: 60 * 60_000 };

/** What the checks have shown of the objects that a restore of the latest state reads. */
export type Verdict =
  | { readonly kind: "none" }
  | { readonly kind: "whole"; readonly probedMs: number; readonly listedMs: number }
  | { readonly kind: "lost" | "unreadable"; readonly cause: string };

export interface Intervals {
  readonly uploadIntervalMs: number;
  readonly snapshotIntervalMs: number;
}

/**
 * The state of a backup. The parts of the backup write it, and `/metrics` and `/health` read it.
 */
export class Status {
  /**
   * A time on the monotonic clock (`nowMs`). The destination has every write that was acknowledged
   * before it. Until the first such time is known, it is the time of the start.
   */
  completeMs: number;
  /** The times of the last upload and of the newest snapshot, in milliseconds since 1970. */
  lastUploadMs: number | undefined;
  lastSnapshotMs: number | undefined;
  revision: number | undefined;
  /**
   * `searching`: the backup looks for a member that sends its log. `following`: a member sends it.
   * `snapshots`: the servers send no log, so only snapshots are stored.
   */
  mode: "searching" | "following" | "snapshots" = "searching";
  verdict: Verdict = { kind: "none" };
  /** Whether the destination also has the backups of an unrelated cluster. */
  isShared = false;
  bufferedBytes = 0;
  uploadedBytes = 0;
  failures = 0;
  gaps = 0;
  losses = 0;
  /** The last failure of each part, until that part works again. */
  readonly problems = new Map<"cluster" | "snapshot" | "destination", string>();
  readonly #intervals: Intervals;

  constructor(intervals: Intervals, nowMs: number) {
    this.completeMs = nowMs;
    this.#intervals = intervals;
  }

  get #ageMsMax(): number {
    const { uploadIntervalMs, snapshotIntervalMs } = this.#intervals;
    return this.mode === "snapshots"
      ? snapshotIntervalMs + GRACE_MS.snapshots
      : uploadIntervalMs + GRACE_MS.log;
  }

  /** Why the backup is not healthy; undefined if it is. */
  healthProblemAt(nowMs: number): string | undefined {
    const ageMs = nowMs - this.completeMs;
    const age = ageMs > this.#ageMsMax ? `the backup is ${roughly(ageMs)} old` : undefined;
    const causes = [this.#restoreProblemAt(nowMs), age].filter((cause) => cause !== undefined);
    return causes.length === 0 ? undefined : [...causes, ...this.problems.values()].join("; ");
  }

  /** Why the latest stored state is not known to be restorable. */
  #restoreProblemAt(nowMs: number): string | undefined {
    const { verdict } = this;
    if (verdict.kind === "none") return "nothing that can be restored has been seen yet";
    if (verdict.kind === "lost") return `the latest state cannot be restored: ${verdict.cause}`;
    if (verdict.kind !== "whole") return `the backup cannot be checked: ${verdict.cause}`;
    const [probedMs, listedMs] = [nowMs - verdict.probedMs, nowMs - verdict.listedMs];
    if (probedMs <= CHECKED_MS_MAX.probe && listedMs <= CHECKED_MS_MAX.list) return undefined;
    const sinceMs = probedMs > CHECKED_MS_MAX.probe ? probedMs : listedMs;
    return `the destination has not answered a check for ${roughly(sinceMs)}`;
  }

  metricsAt(nowMs: number): Family[] {
    const seconds = (ms: number | undefined): number | undefined => ms && ms / 1000;
    return [
      gauge(
        "quord_backup_age_seconds",
        "Time since the destination was last known to have every write. Low for an idle cluster.",
        seconds(nowMs - this.completeMs),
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
      gauge(
        "quord_backup_restorable",
        "Whether the checks find all objects that a restore of the latest state reads.",
        this.#restoreProblemAt(nowMs) === undefined,
      ),
      gauge(
        "quord_backup_destination_shared",
        "Whether the destination has backups of unrelated clusters with the same id.",
        this.isShared,
      ),
      gauge("quord_backup_revision", "The newest stored revision.", this.revision),
      gauge("quord_backup_following", "Whether a member sends its log.", this.mode === "following"),
      gauge("quord_backup_buffered_bytes", "Memory of entries that wait.", this.bufferedBytes),
      counter("quord_backup_uploaded_bytes_total", "Bytes of stored objects.", this.uploadedBytes),
      counter(
        "quord_backup_failures_total",
        "Uploads, snapshots, checks, deletions and reads of the key file that failed.",
        this.failures,
      ),
      counter(
        "quord_backup_gaps_total",
        "Times that the log did not go on from the backup, so that a timeline was begun.",
        this.gaps,
      ),
      counter(
        "quord_backup_losses_total",
        "Times that the destination had lost an object that the latest state needs.",
        this.losses,
      ),
    ];
  }
}

const roughly = (ms: number): string => formatDuration(Math.round(ms / 1000) * 1000);
