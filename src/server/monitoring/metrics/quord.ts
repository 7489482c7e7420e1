import { QUORD_VERSION } from "../../../common/command-line/index.ts";
import type { Family, Sample } from "../../../common/observe/index.ts";
import { idToHex } from "../../../state/cluster/index.ts";
import { damagedFamily } from "../damage.ts";
import { repairsFamily, waitingFamily } from "../members-file.ts";
import type { Sources } from "./metrics.ts";
import { type MetricRow, toFamily } from "./row.ts";

const ROWS: readonly MetricRow[] = [
  [
    "gauge",
    "quord_build_info",
    "Version of quord and of the Node.js that runs it.",
    () => [[{ version: QUORD_VERSION, node: process.versions.node }, 1]],
  ],
  [
    "histogram",
    "quord_loop_turn_cpu_seconds",
    "CPU time of the main thread in one turn of the event loop.",
    ({ loop }) => loop.turns,
  ],
  [
    "histogram",
    "quord_gc_pause_seconds",
    "Pauses of the garbage collector.",
    ({ loop }) => [...loop.pauses].map(([kind, pauses]): Sample => [{ kind }, pauses]),
  ],
  [
    "gauge",
    "quord_disk_stalled",
    "1 while the disk is stalled.",
    ({ member }) => Number(member.disk.isStalled),
  ],
  [
    "gauge",
    "quord_disk_oldest_call_seconds",
    "For how long the oldest file call in the data directory has been under way.",
    ({ member }) => member.disk.oldestCallMs / 1000,
  ],
  [
    "counter",
    "quord_disk_stalls_total",
    "Times that the disk has stalled.",
    ({ member }) => member.disk.stalls,
  ],
  [
    "counter",
    "quord_audit_dropped_total",
    "Audit lines that were dropped because their output was stuck or failed.",
    ({ audit }) => audit.dropped,
  ],
  [
    "gauge",
    "quord_audit_last_drop_timestamp_seconds",
    "When an audit line was last dropped; 0 if none was.",
    ({ audit }) => (audit.droppedAtMs ?? 0) / 1000,
  ],
  [
    "gauge",
    "quord_last_backup_read_timestamp_seconds",
    "Unix time at which a backup last read from this member; 0 if none has since its start.",
    ({ member }) => {
      const { readAtMs } = member.metrics.storage.backups;
      return Object.entries(readAtMs).map(([kind, ms]): Sample => [{ kind }, ms / 1000]);
    },
  ],
  [
    "gauge",
    "quord_continuous_backups",
    "Continuous backups that read from this member now; absent until the first has come.",
    ({ member }) => member.metrics.storage.backups.streams ?? [],
  ],
  [
    "gauge",
    "quord_state_comparison",
    "1 for the result of the last comparison of this member's state with the voters'.",
    ({ member: { comparison: result } }) => (result === undefined ? [] : [[{ result }, 1]]),
  ],
  [
    "gauge",
    "quord_replica_lag_seconds",
    "On the leader, the time since a replica was last known to have every write.",
    replicaLags,
  ],
  [
    "gauge",
    "quord_certificate_expiry_timestamp_seconds",
    "Unix time at which the certificates that the member has read from a file expire.",
    (sources) => certificateTimes(sources, "notAfterMs", -1),
  ],
  [
    "gauge",
    "quord_certificate_start_timestamp_seconds",
    "Unix time from which the certificates that the member has read from a file are valid.",
    (sources) => certificateTimes(sources, "notBeforeMs", 1),
  ],
  [
    "gauge",
    "quord_auto_compaction_enabled",
    "1 if the member compacts the history while it leads.",
    ({ config }) => Number(config.autoCompactionRetention > 0),
  ],
  [
    "gauge",
    "quord_low_space_compaction_enabled",
    "1 if the member compacts the history when space is short.",
    ({ config }) => Number(config.compactsOnLowSpace),
  ],
  [
    "gauge",
    "quord_db_history_bytes",
    "The part of the database's size in use that compactions can free.",
    ({ member }) => Math.floor(member.space.quota.historyBytes),
  ],
  [
    "counter",
    "quord_low_space_compactions_total",
    "Compactions that this member has proposed because space was short.",
    ({ member }) => member.metrics.lowSpace.compactions,
  ],
  [
    "counter",
    "quord_snapshots_cancelled_total",
    "Snapshots to clients and members that were cancelled because space was short.",
    ({ member }) => member.metrics.lowSpace.cancelledSnapshots,
  ],
  ["gauge", "quord_leases", "Leases that exist.", ({ member }) => member.state.lessor.size],
  [
    "gauge",
    "quord_client_connections",
    "HTTP/2 connections of clients.",
    ({ grpc }) => grpc.connections,
  ],
  ["gauge", "quord_open_calls", "gRPC calls that are open.", ({ grpc }) => grpc.openCalls],
  [
    "counter",
    "quord_requests_shed_total",
    "Requests refused because memory was scarce.",
    ({ memory }) => memory.shed,
  ],
];

/** quord's own metrics. A process without a member serves the last three as well. */
export function quordFamilies(sources: Sources): Family[] {
  return [
    ...ROWS.map((row) => toFamily(row, sources)),
    waitingFamily(sources.situation),
    repairsFamily(sources.situation),
    damagedFamily(undefined),
  ];
}

function replicaLags({ member }: Sources): Sample[] {
  return member.state.members.list().flatMap(({ id, name }): Sample[] => {
    const lag = member.lagOf(id);
    return lag === undefined ? [] : [[{ replica: name || idToHex(id) }, lag.ms / 1000]];
  });
}

function certificateTimes(
  { identities = [] }: Sources,
  edge: "notBeforeMs" | "notAfterMs",
  order: 1 | -1,
): Sample[] {
  // The ports may share a file. The narrowest time comes last, so the map keeps it.
  const all = identities
    .flatMap((one) => one.validities())
    .sort(([, a], [, b]) => order * (a[edge] - b[edge]));
  return [...new Map(all)].map(([file, validity]) => [{ file }, validity[edge] / 1000]);
}
