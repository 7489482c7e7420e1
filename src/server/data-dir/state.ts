import { formatBytes } from "../../common/base/index.ts";
import type { Logger } from "../../common/observe/index.ts";
import type { Db } from "../../storage/bolt/index.ts";
import { defragment, type PageFile, withPages } from "../../storage/disk/index.ts";
import { type ChangeList, Store } from "../../storage/mvcc/index.ts";
import { State } from "../../state/apply/index.ts";
import { AuthStore } from "../../state/auth/index.ts";
import { Members } from "../../state/cluster/index.ts";
import { Lessor } from "../../state/lease/index.ts";
import { Slicer, type TimePort } from "../../consensus/member/index.ts";
import type { Config } from "../config/index.ts";

/** What every state of this member needs, from the first page file or from a leader's snapshot. */
export interface StateParts {
  readonly config: Config;
  readonly logger: Logger;
  readonly ids: { readonly memberId: bigint; readonly clusterId: bigint };
  readonly time: TimePort;
  readonly onRevision: (changes: ChangeList) => void;
}

const BUCKETS = [
  "alarm",
  "auth",
  "authRoles",
  "authUsers",
  "cluster",
  "key",
  "lease",
  "members",
  "members_removed",
  "meta",
];

/** As in etcd, pages of revisions are filled nearly whole: new revisions come at the end only. */
const KEY_FILL = 0.9;

/** Time between two checkpoints of a lease (etcd: `defaultLeaseCheckpointInterval`). */
const LEASE_CHECKPOINT_SECONDS = 300;

/** Creates all of etcd's buckets: hashes include their names, and etcd's tools expect them. */
function createBuckets(db: Db): void {
  for (const name of BUCKETS) db.bucket(name, name === "key" ? { fillPercent: KEY_FILL } : {});
}

/** An empty state over a page file, for `restoreState` to fill. */
export function newState(db: Db, { config, logger, ids, time, onRevision }: StateParts): State {
  createBuckets(db);
  const { leaseCheckpoint, leaseCheckpointPersist } = config.features;
  const lessor = new Lessor({
    bucket: db.bucket("lease"),
    ttlSecondsMin: ttlSecondsMin(config),
    checkpointSeconds: leaseCheckpoint ? LEASE_CHECKPOINT_SECONDS : undefined,
  });
  const clock = (): number => time.now();
  return new State({
    db,
    store: new Store({
      key: db.bucket("key"),
      meta: db.bucket("meta"),
      // As in etcd, 0 stands for the default.
      ...(config.compactionBatch > 0 && { compactionBatch: config.compactionBatch }),
    }),
    lessor,
    members: new Members({ db }),
    auth: new AuthStore(db, { tokenTtlMs: config.auth.tokenTtlMs, clock }),
    lines: logger,
    ids,
    clock,
    onRevision,
    quotaBytes: config.quotaBytes,
    persistCheckpoints: leaseCheckpointPersist,
    learnersMax: config.learnersMax,
  });
}

/** Shortest lease: one and a half election timeouts, in whole seconds (etcd: `minTTL`). */
function ttlSecondsMin({ electionMs, tickMs }: Config): number {
  const ticks = Math.floor(electionMs / tickMs);
  return Math.ceil((Math.floor((3 * ticks) / 2) * tickMs) / 1000);
}

/** Reads the state from the page file, in slices. */
export async function restoreState(
  state: State,
  pageFile: PageFile,
  db: Db,
  { time }: StateParts,
): Promise<void> {
  const slicer = Slicer.alone({ time, pageFile });
  await slicer.run(db.recoverFreePages());
  await withPages(pageFile, () => state.members.restore());
  await slicer.run(state.auth.restore());
  await slicer.run(state.lessor.restore());
  await slicer.run(state.store.restore((key, lease) => state.lessor.attach(lease, key)));
  await slicer.run(state.times.restore());
  await withPages(pageFile, () => state.restore());
}

/** Defragments before the start, if the flag asks for it and enough pages are free. */
export async function maybeDefragment(
  pageFile: PageFile,
  db: Db,
  { config: { bootstrapDefragThresholdMb }, logger }: StateParts,
): Promise<void> {
  if (bootstrapDefragThresholdMb === 0) return;
  const threshold = bootstrapDefragThresholdMb * 1024 * 1024;
  const size = db.sizeInPages * db.pageSize;
  const free = db.freePages * db.pageSize;
  if (free >= threshold) {
    await defragment(pageFile, db);
    return;
  }
  logger.info("Skipping defragmentation", {
    "current-db-size-bytes": size,
    "current-db-size": formatBytes(size),
    "current-db-size-in-use-bytes": size - free,
    "current-db-size-in-use": formatBytes(size - free),
    "bootstrap-defrag-threshold-bytes": threshold,
    "bootstrap-defrag-threshold": formatBytes(threshold),
  });
}
