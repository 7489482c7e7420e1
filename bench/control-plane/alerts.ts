/**
 * The alerts of etcd's monitoring mixin about delays, failures and elections, each at its lowest
 * threshold. Those about missing members and the size of the database are left out. In Prometheus
 * they fire after 5 to 15 minutes, which is longer than a run. So an alert counts here if it would
 * fire under a load that went on as it was measured.
 */
import { p99, type Samples, splitBy, total, where } from "./samples.ts";

/** How much the metrics of one member have grown, and in what time. */
export interface Window {
  readonly samples: Samples;
  readonly seconds: number;
}

interface Alert {
  /** What the rule compares with its threshold. */
  readonly what: string;
  readonly above: number;
  readonly value: (window: Window) => number;
}

/** The codes that the mixin counts as failures of the server. */
const FAILURES: ReadonlySet<string> = new Set([
  "Unknown",
  "FailedPrecondition",
  "ResourceExhausted",
  "Internal",
  "Unavailable",
  "DataLoss",
  "DeadlineExceeded",
]);

const highest = (parts: readonly Samples[], value: (part: Samples) => number): number =>
  Math.max(0, ...parts.map(value));

function failedPercent(method: Samples): number {
  const failed = where(method, "grpc_code", (code) => FAILURES.has(code));
  const handled = "grpc_server_handled_total";
  return (100 * total(failed, handled)) / Math.max(1, total(method, handled));
}

function slowestMethodSeconds(samples: Samples): number {
  const unary = where(samples, "grpc_type", (type) => type === "unary");
  const usual = where(unary, "grpc_method", (method) => method !== "Defragment");
  return highest(splitBy(usual, "grpc_method"), (one) => p99(one, "grpc_server_handling_seconds"));
}

function slowestPeerSeconds(samples: Samples): number {
  const roundTrips = "etcd_network_peer_round_trip_time_seconds";
  return highest(splitBy(samples, "To"), (peer) => p99(peer, roundTrips));
}

export const ALERTS = {
  etcdHighCommitDurations: {
    what: "p99, ms",
    above: 250,
    value: ({ samples }) => 1_000 * p99(samples, "etcd_disk_backend_commit_duration_seconds"),
  },
  etcdHighFsyncDurations: {
    what: "p99, ms",
    above: 500,
    value: ({ samples }) => 1_000 * p99(samples, "etcd_disk_wal_fsync_duration_seconds"),
  },
  etcdGRPCRequestsSlow: {
    what: "p99, ms",
    above: 150,
    value: ({ samples }) => 1_000 * slowestMethodSeconds(samples),
  },
  etcdMemberCommunicationSlow: {
    what: "p99, ms",
    above: 150,
    value: ({ samples }) => 1_000 * slowestPeerSeconds(samples),
  },
  etcdHighNumberOfFailedGRPCRequests: {
    what: "%",
    above: 1,
    value: ({ samples }) => highest(splitBy(samples, "grpc_method"), failedPercent),
  },
  etcdHighNumberOfFailedProposals: {
    what: "a second",
    above: 5,
    value: ({ samples, seconds }) => total(samples, "etcd_server_proposals_failed_total") / seconds,
  },
  etcdHighNumberOfLeaderChanges: {
    what: "in 15 minutes",
    above: 3,
    value: ({ samples, seconds }) =>
      (15 * 60 * total(samples, "etcd_server_leader_changes_seen_total")) / seconds,
  },
} as const satisfies Readonly<Record<string, Alert>>;

export type AlertName = keyof typeof ALERTS;

/** For each alert, its value on the member on which that is highest. */
export function alertValues(members: readonly Window[]): Record<AlertName, number> {
  const values = Object.entries(ALERTS).map(([name, { value }]) => [
    name,
    Math.max(...members.map(value)),
  ]);
  return Object.fromEntries(values);
}

export function firing(values: Readonly<Record<AlertName, number>>): AlertName[] {
  return (Object.keys(ALERTS) as AlertName[]).filter((name) => values[name] > ALERTS[name].above);
}
