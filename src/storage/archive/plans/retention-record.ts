/** Decides which retention applies when both the process and the destination specify one. */
import { formatDuration } from "../../../common/base/index.ts";
import type { Catalog } from "../catalog.ts";
import type { RetentionRecord } from "../records.ts";

export const RETENTION_MS_DEFAULT = 72 * 3600 * 1000;

const KEPT_FOR_EVER =
  "nothing is deleted, because the destination keeps its backups forever; confirm that with " +
  "--retention 0, or name another one, and add --shorten-retention once";

/** The retention flags of a backup process. */
export interface RetentionOptions {
  /** How long backups are kept. Undefined if no retention was given; Infinity means forever. */
  readonly keepMs: number | undefined;
  readonly mayShorten: boolean;
  readonly isOnce: boolean;
}

export interface EffectiveRetention {
  /** The retention that the process applies when it deletes. */
  readonly keepMs: number;
  /**
   * The record that the destination should have. Undefined if the destination has no record and may
   * have kept its backups longer; then `keepMs` is Infinity, and nothing is deleted.
   */
  readonly record: RetentionRecord | undefined;
  /** A warning for users: why the process does not apply the retention that it was given. */
  readonly warning: string | undefined;
}

export const retentionText = (keepMs: number): string =>
  keepMs === Infinity ? "forever" : `for ${formatDuration(keepMs)}`;

/**
 * Decides which retention this process applies. Without an option, it takes the destination's
 * retention, or else the default. Any process may lengthen the destination's retention, but only
 * one with `mayShorten` shortens it.
 */
export function settleRetention(
  catalog: Catalog,
  options: RetentionOptions,
  nowMs: number,
): EffectiveRetention {
  const { retention: old } = catalog;
  const keepMs = Math.ceil(options.keepMs ?? old?.keepMs ?? RETENTION_MS_DEFAULT);
  const anew = (serial: number): EffectiveRetention => {
    const record = { kind: "retention", serial, keepMs, sinceMs: nowMs } as const;
    return { keepMs, record, warning: undefined };
  };
  if (old === undefined) {
    const warning = options.mayShorten ? undefined : warningOf(catalog, options, keepMs);
    return warning === undefined ? anew(1) : { keepMs: Infinity, record: undefined, warning };
  }
  if (keepMs === old.keepMs) {
    const isUnasked = keepMs === Infinity && options.keepMs === undefined;
    return { keepMs, record: old, warning: isUnasked ? KEPT_FOR_EVER : undefined };
  }
  if (keepMs > old.keepMs) return anew(old.serial);
  if (options.mayShorten && old.serial < Infinity) return anew(old.serial + 1);
  const what = `the destination keeps its backups ${retentionText(old.keepMs)}`;
  const how = `to keep them only ${retentionText(keepMs)}, add --shorten-retention once`;
  return { keepMs: old.keepMs, record: old, warning: `${what}, and so does this process; ${how}` };
}

/**
 * For a destination without a record: returns a warning if its retention may have been longer than
 * `keepMs`. Earlier versions of quord wrote no record.
 */
function warningOf(
  { timelines }: Catalog,
  options: RetentionOptions,
  keepMs: number,
): string | undefined {
  const snapshots = timelines.flatMap((timeline) => timeline.snapshots);
  const newestMs = snapshots.reduce((most, { timeMs }) => Math.max(most, timeMs), 0);
  const countBefore = (ms: number) => snapshots.filter((one) => one.timeMs < newestMs - ms).length;
  const what = "nothing is deleted, because the destination has no record of its retention";
  // Retention runs after each snapshot and leaves only one snapshot from before its window. So
  // several old snapshots show that the retention was longer.
  if (countBefore(2 * keepMs) > 1) {
    const how = "name its retention with --retention, and add --shorten-retention once";
    return `${what}, and has kept backups longer than ${formatDuration(keepMs)}; ${how}`;
  }
  // A long-running process without a retention flag has used the default all along. A single run
  // without the flag does not show what the destination's usual writer uses.
  if (!options.isOnce || options.keepMs !== undefined || timelines.length === 0) return undefined;
  // Runs from cron store one snapshot each. If the remaining snapshots fit the default retention,
  // assume that those runs used the default.
  const isFromCron = new Set(snapshots.map(({ run }) => run.id)).size === snapshots.length;
  if (isFromCron && countBefore(keepMs) === 1) return undefined;
  return `${what}; name it once with --retention`;
}
