import { formatDuration, formatBytes } from "../../common/base/index.ts";
import type { Logger } from "../../common/observe/index.ts";
import type { Db } from "../../storage/bolt/index.ts";
import type { Store } from "../../storage/mvcc/index.ts";
import { type Quota, QUOTA_BYTES_ADVISED_MAX } from "../../state/apply/index.ts";
import { idToHex } from "../../state/cluster/index.ts";
import type { WatchedIo } from "../../storage/disk/index.ts";
import type { TimePort } from "../../consensus/member/index.ts";
import { type Damage, damageText } from "./refusals.ts";

/** Log lines about a member's start and its disk, with etcd's texts. */

/** A larger `--max-request-bytes` gives a warning. */
const REQUEST_BYTES_ADVISED_MAX = 10 * 1024 * 1024;
/** A write of the log that takes longer gives a warning (etcd: `warnSyncDuration`). */
const SYNC_MS_EXPECTED = 1000;

export function logRequestLimit(logger: Logger, bytesMax: number): void {
  if (bytesMax <= REQUEST_BYTES_ADVISED_MAX) return;
  logger.warn("exceeded recommended request limit", {
    "max-request-bytes": bytesMax,
    "max-request-size": formatBytes(bytesMax),
    "recommended-request-bytes": REQUEST_BYTES_ADVISED_MAX,
    "recommended-request-size": formatBytes(REQUEST_BYTES_ADVISED_MAX),
  });
}

/**
 * Logs the size and the revision of the store once it is read, which ends the longest part of a
 * start.
 */
export function logStore(logger: Logger, db: Db, store: Store): void {
  const bytes = db.sizeInPages * db.pageSize;
  const inUse = db.inUseBytes;
  logger.info("recovered v3 backend", {
    "backend-size-bytes": bytes,
    "backend-size": formatBytes(bytes),
    "backend-size-in-use-bytes": inUse,
    "backend-size-in-use": formatBytes(inUse),
  });
  logger.info("kvstore restored", { "current-rev": store.currentRevision });
}

/** `given` is the flag's value: 0 stands for the default quota, a negative number for no quota. */
export function logQuota(logger: Logger, quota: Quota, given: number): void {
  const size = { "quota-name": "v3-applier", "quota-size-bytes": given };
  if (given < 0) {
    logger.info("disabled backend quota", size);
    return;
  }
  const max = quota.bytesMax;
  const fields = { ...size, "quota-size-bytes": max, "quota-size": formatBytes(max) };
  if (given > QUOTA_BYTES_ADVISED_MAX) {
    logger.warn("quota exceeds the maximum value", {
      ...fields,
      "quota-maximum-size-bytes": QUOTA_BYTES_ADVISED_MAX,
      "quota-maximum-size": formatBytes(QUOTA_BYTES_ADVISED_MAX),
    });
  }
  const isDefault = given === 0;
  logger.info(
    isDefault ? "enabled backend quota with default value" : "enabled backend quota",
    fields,
  );
}

export function logStart(
  logger: Logger,
  ids: { readonly clusterId: bigint; readonly memberId: bigint },
  { isNew, commit }: { readonly isNew: boolean; readonly commit: number },
): void {
  const cluster = { "cluster-id": idToHex(ids.clusterId) };
  const member = { "local-member-id": idToHex(ids.memberId) };
  if (isNew) logger.info("starting local member", { ...member, ...cluster });
  else logger.info("restarting local member", { ...cluster, ...member, "commit-index": commit });
}

/** Warns of a write and sync of the log that took long. */
export function logSync(logger: Logger, seconds: number): void {
  if (seconds * 1000 <= SYNC_MS_EXPECTED) return;
  logger.warn("slow fdatasync", {
    took: formatDuration(seconds * 1000),
    "expected-duration": formatDuration(SYNC_MS_EXPECTED),
  });
}

/** Time between two checks for file calls that hang during a start. */
const START_LOOK_MS = 5000;

/**
 * Until `start` settles, logs an error every `START_LOOK_MS` if the oldest pending file call is
 * still the same as at the check before. After the start, the member monitors its own disk.
 */
export async function logHangsDuring(
  start: Promise<unknown>,
  io: Pick<WatchedIo, "oldestCall">,
  time: Pick<TimePort, "sleep">,
  logger: Pick<Logger, "error">,
): Promise<void> {
  let isOver = false;
  const end = (): void => void (isOver = true);
  start.then(end, end);
  for (let before = io.oldestCall; ; before = io.oldestCall) {
    await time.sleep(START_LOOK_MS);
    if (isOver) return;
    if (before === undefined || before !== io.oldestCall) continue;
    logger.error("disk is stalled; the start waits", { call: before.doing, path: before.path });
  }
}

/** Says why a start goes on despite recorded damage, and when `--accept-damage` has no effect. */
export function logPastDamage(logger: Logger, recorded: Damage | undefined, code: string): void {
  const fields = recorded && { damage: damageText(recorded) };
  if (recorded?.recordCode === code) {
    return logger.warn("starting on damaged data, as --accept-damage says", fields);
  }
  if (recorded !== undefined) logger.warn("the database file is intact again", fields);
  if (code !== "") logger.warn("--accept-damage names no recorded damage; remove the flag");
}
