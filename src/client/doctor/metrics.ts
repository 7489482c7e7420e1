/** Reads what is needed of `/metrics`, in Prometheus's text format. quord uses etcd's names. */

/** A histogram: upper bounds in seconds, ascending and without the infinite one. */
export interface Buckets {
  readonly bounds: readonly number[];
  /** For each bound, how many operations took at most that long. */
  readonly counts: readonly number[];
  readonly total: number;
}

/** The times are in milliseconds since 1970. */
interface CertificateFile {
  readonly path: string;
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
}

const BACKUP_KINDS = ["continuous", "snapshot"] as const;
export type BackupKind = (typeof BACKUP_KINDS)[number];

/** Counters and histograms begin at the member's start. */
export interface Metrics {
  /** The member's id, in hexadecimal. */
  readonly memberId: string;
  /** The version of quord that the member runs; undefined if it runs etcd. */
  readonly quordVersion: string | undefined;
  /** The ids of the members to which this one has a connection, in hexadecimal. */
  readonly connectedPeers: readonly string[];
  /** The result of the last comparison of the state; undefined if the member has made none. */
  readonly comparison: string | undefined;
  readonly startedAtMs: number;
  readonly quotaBytes: number;
  /** The part of the size in use that compactions can free; 0 if the member does not report it. */
  readonly historyBytes: number;
  readonly memoryBytes: number;
  /** The requests that were refused for lack of memory. etcd refuses none. */
  readonly shedRequests: number;
  readonly keys: number;
  /** The revision of the last compaction; 0 if the store was never compacted. */
  readonly compactedRevision: number;
  /** The time of the last compaction; 0 if there was none since the member's start. */
  readonly compactedAtMs: number;
  /** Whether the member reports an `--auto-compaction-retention`, which etcd does not report. */
  readonly compactsAutomatically: boolean;
  /** Whether the member removes history, and clears NOSPACE, when space is short. */
  readonly compactsOnLowSpace: boolean;
  /** The files of certificates for the ports of clients and of peers. etcd reports none. */
  readonly certificateFiles: readonly CertificateFile[];
  /**
   * The time of the last read by each kind of backup; 0 if there was none since the member's start.
   * The list is empty for etcd.
   */
  readonly backupReads: readonly { readonly kind: BackupKind; readonly atMs: number }[];
  /** The continuous backups that read now. Undefined if none has announced itself since the start. */
  readonly continuousBackups: number | undefined;
  /** The snapshots that were sent whole to clients. */
  readonly snapshotsSent: number;
  readonly droppedAuditLines: number;
  /** When the last of them was dropped; 0 for none. */
  readonly auditDroppedAtMs: number;
  readonly reads: number;
  /** Puts and deletes. Each member applies all of them. */
  readonly writes: number;
  readonly sentBytes: number;
  readonly logSyncs: Buckets;
  /** The durations of requests. The histogram is empty for etcd before 3.7. */
  readonly requests: Buckets;
}

/** Parses the text of `/metrics`. Throws if it has no member id, and so is not a member's page. */
export function parseMetrics(page: string): Metrics {
  const lines = page.split("\n");
  const sum = (name: string): number =>
    samplesOf(lines, name).reduce((total, { value }) => total + value, 0);
  const labels = (name: string, label: string): string[] =>
    samplesOf(lines, name).flatMap((sample) => (sample.value > 0 ? labelOf(sample, label) : []));
  const ids = (name: string, label: string): string[] =>
    labels(name, label).filter((id) => /^[0-9a-f]{1,16}$/.test(id));
  const [memberId] = ids("etcd_server_id", "server_id");
  if (memberId === undefined) throw new Error("/metrics is not the page of a member");
  return {
    memberId,
    quordVersion: labels("quord_build_info", "version")[0],
    connectedPeers: ids("etcd_network_active_peers", "Remote"),
    comparison: labels("quord_state_comparison", "result")[0],
    startedAtMs: sum("process_start_time_seconds") * 1000,
    quotaBytes: sum("etcd_server_quota_backend_bytes"),
    historyBytes: sum("quord_db_history_bytes"),
    memoryBytes: sum("process_resident_memory_bytes"),
    shedRequests: sum("quord_requests_shed_total"),
    keys: sum("etcd_debugging_mvcc_keys_total"),
    compactedRevision: Math.max(0, sum("etcd_debugging_mvcc_compact_revision")),
    compactedAtMs: sum("etcd_debugging_mvcc_db_compaction_last") * 1000,
    compactsAutomatically: sum("quord_auto_compaction_enabled") > 0,
    compactsOnLowSpace: sum("quord_low_space_compaction_enabled") > 0,
    certificateFiles: certificateFilesIn(lines),
    backupReads: samplesOf(lines, "quord_last_backup_read_timestamp_seconds").flatMap((sample) => {
      const kind = BACKUP_KINDS.find((each) => each === labelOf(sample, "kind"));
      return kind === undefined ? [] : { kind, atMs: timeOf(sample) };
    }),
    continuousBackups: samplesOf(lines, "quord_continuous_backups")[0]?.value,
    snapshotsSent: samplesOf(lines, "grpc_server_handled_total").find(isSentSnapshot)?.value ?? 0,
    droppedAuditLines: sum("quord_audit_dropped_total"),
    auditDroppedAtMs: sum("quord_audit_last_drop_timestamp_seconds") * 1000,
    reads: sum("etcd_mvcc_range_total"),
    writes: sum("etcd_mvcc_put_total") + sum("etcd_mvcc_delete_total"),
    sentBytes: sum("etcd_network_client_grpc_sent_bytes_total"),
    logSyncs: bucketsOf(lines, "etcd_disk_wal_fsync_duration_seconds"),
    requests: bucketsOf(lines, "etcd_server_request_duration_seconds"),
  };
}

function certificateFilesIn(lines: readonly string[]): CertificateFile[] {
  const times = (name: string): Map<string, number> =>
    new Map(samplesOf(lines, name).map((sample) => [labelOf(sample, "file"), timeOf(sample)]));
  const starts = times("quord_certificate_start_timestamp_seconds");
  return [...times("quord_certificate_expiry_timestamp_seconds")].map(([path, notAfterMs]) => ({
    path,
    notBeforeMs: starts.get(path) ?? 0,
    notAfterMs,
  }));
}

interface Sample {
  /** The text between the braces. */
  readonly labels: string;
  readonly value: number;
}

function samplesOf(lines: readonly string[], name: string): Sample[] {
  return lines
    .filter((line) => line.startsWith(name) && /^[ {]/.test(line.slice(name.length)))
    .map((line) => {
      const end = Math.max(name.length, line.lastIndexOf("}"));
      const [, value] = line.slice(end).split(" ");
      return { labels: line.slice(name.length + 1, end), value: Number(value) };
    })
    .filter(({ value }) => Number.isFinite(value));
}

function labelOf({ labels }: Sample, name: string): string {
  return `,${labels}`.split(`,${name}="`)[1]?.split('"')[0] ?? "";
}

/** A Unix time in milliseconds; 0 if no `Date` can hold it. */
const timeOf = ({ value }: Sample): number => new Date(value * 1000).getTime() || 0;

const isSentSnapshot = (sample: Sample): boolean =>
  labelOf(sample, "grpc_method") === "Snapshot" && labelOf(sample, "grpc_code") === "OK";

/** Adds up all series of a histogram. */
function bucketsOf(lines: readonly string[], name: string): Buckets {
  const counts = new Map<number, number>();
  let total = 0;
  for (const sample of samplesOf(lines, `${name}_bucket`)) {
    const bound = Number(labelOf(sample, "le"));
    if (Number.isFinite(bound)) counts.set(bound, (counts.get(bound) ?? 0) + sample.value);
    else total += sample.value;
  }
  const bounds = [...counts.keys()].sort((a, b) => a - b);
  return { bounds, counts: bounds.map((bound) => counts.get(bound)!), total };
}
