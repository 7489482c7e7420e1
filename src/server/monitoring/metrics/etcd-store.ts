import type { MetricRow } from "./row.ts";

/** etcd's metrics of keys, revisions, watchers and leases. */
export const STORE_ROWS: readonly MetricRow[] = [
  [
    "counter",
    "etcd_debugging_lease_granted_total",
    "The total number of granted leases.",
    ({ member }) => member.state.lessor.granted,
  ],
  [
    "counter",
    "etcd_debugging_lease_renewed_total",
    "The number of renewed leases seen by the leader.",
    ({ member }) => member.state.lessor.renewed,
  ],
  [
    "counter",
    "etcd_debugging_lease_revoked_total",
    "The total number of revoked leases.",
    ({ member }) => member.state.lessor.revoked,
  ],
  [
    "histogram",
    "etcd_debugging_lease_ttl_total",
    "Bucketed histogram of lease TTLs.",
    ({ member }) => member.state.lessor.ttls,
  ],
  [
    "gauge",
    "etcd_debugging_mvcc_compact_revision",
    "The revision of the last compaction in store.",
    ({ member }) => member.state.store.compactedRevision,
  ],
  [
    "gauge",
    "etcd_debugging_mvcc_current_revision",
    "The current revision of store.",
    ({ member }) => member.state.store.currentRevision,
  ],
  [
    "counter",
    "etcd_debugging_mvcc_db_compaction_keys_total",
    "Total number of db keys compacted.",
    ({ member }) => member.metrics.storage.compactedKeys,
  ],
  [
    "gauge",
    "etcd_debugging_mvcc_db_compaction_last",
    "The unix time of the last db compaction. Resets to 0 on start.",
    ({ member: { metrics } }) => unixTime(metrics.storage.compactionEndedAt),
  ],
  [
    "histogram",
    "etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds",
    "Bucketed histogram of db compaction pause duration.",
    ({ member }) => member.metrics.storage.compactionStepMs,
  ],
  [
    "histogram",
    "etcd_debugging_mvcc_db_compaction_total_duration_milliseconds",
    "Bucketed histogram of db compaction total duration.",
    ({ member }) => member.metrics.storage.compactionTotalMs,
  ],
  [
    "counter",
    "etcd_debugging_mvcc_events_total",
    "Total number of events sent by this member.",
    ({ hub }) => hub.counters.events,
  ],
  [
    "histogram",
    "etcd_debugging_mvcc_index_compaction_pause_duration_milliseconds",
    "Bucketed histogram of index compaction pause duration.",
    ({ member }) => member.metrics.storage.indexCompactionMs,
  ],
  [
    "gauge",
    "etcd_debugging_mvcc_keys_total",
    "Total number of keys.",
    ({ member }) => member.state.store.keyCount,
  ],
  [
    "gauge",
    "etcd_debugging_mvcc_pending_events_total",
    "Total number of pending events to be sent.",
    ({ hub }) => hub.pendingEvents,
  ],
  [
    "gauge",
    "etcd_debugging_mvcc_slow_watcher_total",
    "Total number of unsynced slow watchers.",
    ({ hub }) => hub.counters.slowWatchers,
  ],
  [
    "gauge",
    "etcd_debugging_mvcc_total_put_size_in_bytes",
    "The total size of put kv pairs seen by this member.",
    ({ member }) => member.state.store.counters.putBytes,
  ],
  [
    "gauge",
    "etcd_debugging_mvcc_watch_stream_total",
    "Total number of watch streams.",
    ({ hub }) => hub.counters.streams,
  ],
  [
    "gauge",
    "etcd_debugging_mvcc_watcher_total",
    "Total number of watchers.",
    ({ hub }) => hub.counters.watchers,
  ],
  [
    "counter",
    "etcd_mvcc_delete_total",
    "Total number of deletes seen by this member.",
    ({ member }) => member.state.store.counters.deletes,
  ],
  [
    "histogram",
    "etcd_mvcc_hash_duration_seconds",
    "The latency distribution of storage hash operation.",
    ({ member }) => member.metrics.hash,
  ],
  [
    "histogram",
    "etcd_mvcc_hash_rev_duration_seconds",
    "The latency distribution of storage hash by revision operation.",
    ({ member }) => member.metrics.hashRevision,
  ],
  [
    "counter",
    "etcd_mvcc_put_total",
    "Total number of puts seen by this member.",
    ({ member }) => member.state.store.counters.puts,
  ],
  [
    "counter",
    "etcd_mvcc_range_total",
    "Total number of ranges seen by this member.",
    ({ member }) => member.state.store.counters.ranges,
  ],
  [
    "counter",
    "etcd_mvcc_txn_total",
    "Total number of txns seen by this member.",
    ({ member }) => member.state.store.counters.txns,
  ],
];

function unixTime(endedAt: number | undefined): number {
  return endedAt === undefined ? 0 : Math.floor((performance.timeOrigin + endedAt) / 1000);
}
