import type { MetricRow } from "./row.ts";

/** etcd's metrics of the log, the page file and snapshots. */
export const DISK_ROWS: readonly MetricRow[] = [
  [
    "histogram",
    "etcd_debugging_disk_backend_commit_rebalance_duration_seconds",
    "The latency distributions of commit.rebalance called by bboltdb backend.",
    // In quord this is the time to move pages away from the file's end. Nearly empty pages are
    // merged during the spill.
    ({ member }) => member.metrics.storage.commitRebalance,
  ],
  [
    "histogram",
    "etcd_debugging_disk_backend_commit_spill_duration_seconds",
    "The latency distributions of commit.spill called by bboltdb backend.",
    ({ member }) => member.metrics.storage.commitSpill,
  ],
  [
    "histogram",
    "etcd_debugging_disk_backend_commit_write_duration_seconds",
    "The latency distributions of commit.write called by bboltdb backend.",
    ({ member }) => member.metrics.storage.commitWrite,
  ],
  [
    "histogram",
    "etcd_debugging_snap_save_marshalling_duration_seconds",
    "The marshalling cost distributions of save called by snapshot.",
    ({ member }) => member.metrics.storage.snapshotMarshal,
  ],
  [
    "histogram",
    "etcd_debugging_snap_save_total_duration_seconds",
    "The total latency distributions of save called by snapshot.",
    ({ member }) => member.metrics.storage.snapshotSave,
  ],
  [
    "histogram",
    "etcd_disk_backend_commit_duration_seconds",
    "The latency distributions of commit called by backend.",
    ({ member }) => member.metrics.storage.commit,
  ],
  [
    "histogram",
    "etcd_disk_backend_defrag_duration_seconds",
    "The latency distribution of backend defragmentation.",
    ({ member }) => member.metrics.storage.defragment,
  ],
  [
    "histogram",
    "etcd_disk_backend_snapshot_duration_seconds",
    "The latency distribution of backend snapshots.",
    ({ member }) => member.metrics.storage.snapshotSend,
  ],
  [
    "gauge",
    "etcd_disk_defrag_inflight",
    "Whether or not defrag is active on the member. 1 means active, 0 means not.",
    ({ member }) => Number(member.metrics.storage.defragmenting > 0),
  ],
  [
    "histogram",
    "etcd_disk_wal_fsync_duration_seconds",
    "The latency distributions of fsync called by WAL.",
    ({ member }) => member.metrics.storage.logSync,
  ],
  [
    "gauge",
    "etcd_disk_wal_write_bytes_total",
    "Total number of bytes written in WAL.",
    ({ member }) => member.metrics.storage.logBytes,
  ],
  [
    "histogram",
    "etcd_disk_wal_write_duration_seconds",
    "The latency distributions of write called by WAL.",
    // In quord one call both writes and syncs.
    ({ member }) => member.metrics.storage.logSync,
  ],
  [
    "gauge",
    "etcd_mvcc_db_open_read_transactions",
    "The number of currently open read transactions",
    ({ member }) => member.db.pins,
  ],
  [
    "gauge",
    "etcd_mvcc_db_total_size_in_bytes",
    "Total size of the underlying database physically allocated in bytes.",
    ({ member: { db } }) => db.sizeInPages * db.pageSize,
  ],
  [
    "gauge",
    "etcd_mvcc_db_total_size_in_use_in_bytes",
    "Total size of the underlying database logically in use in bytes.",
    ({ member: { db } }) => db.inUseBytes,
  ],
  [
    "histogram",
    "etcd_snap_db_fsync_duration_seconds",
    "The latency distributions of fsyncing .snap.db file",
    ({ member }) => member.metrics.storage.snapshotDbSync,
  ],
  [
    "histogram",
    "etcd_snap_db_save_total_duration_seconds",
    "The total latency distributions of v3 snapshot save",
    ({ member }) => member.metrics.storage.snapshotDbSave,
  ],
  [
    "histogram",
    "etcd_snap_fsync_duration_seconds",
    "The latency distributions of fsync called by snap.",
    ({ member }) => member.metrics.storage.snapshotSave,
  ],
];
