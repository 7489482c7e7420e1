import type { Labels, Sample } from "../../../common/observe/index.ts";
import type { MethodStats } from "../../../wire/grpc/index.ts";
import { api } from "../../../wire/proto/index.ts";
import { CLUSTER_VERSION, idToHex, SERVER_VERSION } from "../../../state/cluster/index.ts";
import { OPERATION, type OperationTimes } from "../../../consensus/member/index.ts";
import { GATES } from "../../config/index.ts";
import type { MetricRow } from "./row.ts";
import type { Sources } from "./metrics.ts";

/** The two parts of a version that labels show: `3.7` of `3.7.0`. */
const short = (version: string) => version.split(".").slice(0, 2).join(".");

const one = (labels: Labels): Sample[] => [[labels, 1]];

/**
 * etcd's metrics of the member, its cluster, its requests and its health checks. They
 * include the `etcd_network_*` about clients and the number of peers. `peers.ts` has those about the
 * links to other members.
 */
export const SERVER_ROWS: readonly MetricRow[] = [
  [
    "gauge",
    "etcd_cluster_version",
    "Which version is running. 1 for 'cluster_version' label with current cluster version",
    ({ member }) =>
      one({ cluster_version: short(member.state.members.version || CLUSTER_VERSION) }),
  ],
  [
    "gauge",
    "etcd_debugging_auth_revision",
    "The current revision of auth store.",
    ({ member }) => member.state.auth.revision,
  ],
  [
    "gauge",
    "etcd_debugging_server_alarms",
    "Alarms for every member in cluster. 1 for 'server_id' label with current ID. 2 for " +
      "'alarm_type' label with type of this alarm",
    alarmSamples,
  ],
  [
    "counter",
    "etcd_debugging_server_lease_expired_total",
    "The total number of expired leases.",
    ({ member }) => member.leaseExpiry.expired,
  ],
  [
    "counter",
    "etcd_network_client_grpc_received_bytes_total",
    "The total number of bytes received from grpc clients.",
    ({ stats }) => sum(stats, (method) => method.bytesReceived),
  ],
  [
    "counter",
    "etcd_network_client_grpc_sent_bytes_total",
    "The total number of bytes sent to grpc clients.",
    ({ stats }) => sum(stats, (method) => method.bytesSent),
  ],
  [
    "gauge",
    "etcd_network_known_peers",
    "The current number of known peers.",
    ({ member }) => peerSamples(member.ids.memberId, member.state.members.list()),
  ],
  [
    "histogram",
    "etcd_server_apply_duration_seconds",
    "The latency distributions of v2 apply called by backend.",
    ({ member }) =>
      timesSamples(member.metrics.applied, (op, success) => ({ op, success, version: "v3" })),
  ],
  [
    "counter",
    "etcd_server_client_requests_total",
    "The total number of client requests per client version.",
    ({ requests }) =>
      Array.from(requests.entries(), ({ type, version, count }) => [
        { client_api_version: version, type },
        count,
      ]),
  ],
  [
    "gauge",
    "etcd_server_feature_enabled",
    "Whether or not a feature is enabled. 1 is enabled, 0 is not.",
    featureSamples,
  ],
  [
    "gauge",
    "etcd_server_has_leader",
    "Whether or not a leader exists. 1 is existence, 0 is not.",
    ({ member }) => Number(member.hasLeader),
  ],
  [
    "counter",
    "etcd_server_health_failures",
    "The total number of failed health checks",
    ({ health }) => health.failures,
  ],
  [
    "counter",
    "etcd_server_health_success",
    "The total number of successful health checks",
    ({ health }) => health.successes,
  ],
  [
    "gauge",
    "etcd_server_healthcheck",
    "The result of each kind of healthcheck.",
    ({ probes }) =>
      Array.from(probes.tallies, ({ probe, name, isWell }) => [
        { name, type: probe },
        Number(isWell),
      ]),
  ],
  [
    "counter",
    "etcd_server_healthchecks_total",
    "The total number of each kind of healthcheck.",
    healthSamples,
  ],
  [
    "counter",
    "etcd_server_heartbeat_send_failures_total",
    "The total number of leader heartbeat send failures (likely overloaded from slow disk).",
    ({ member }) => member.metrics.heartbeatsLate,
  ],
  [
    "gauge",
    "etcd_server_id",
    "Server or member ID in hexadecimal format. 1 for 'server_id' label with current ID.",
    ({ member }) => one({ server_id: idToHex(member.ids.memberId) }),
  ],
  [
    "gauge",
    "etcd_server_is_leader",
    "Whether or not this member is a leader. 1 if is, 0 otherwise.",
    ({ member }) => Number(member.leader === member.ids.memberId),
  ],
  [
    "gauge",
    "etcd_server_is_learner",
    "Whether or not this member is a learner. 1 if is, 0 otherwise.",
    ({ member }) => Number(member.state.members.get(member.ids.memberId)?.isLearner ?? false),
  ],
  [
    "counter",
    "etcd_server_leader_changes_seen_total",
    "The number of leader changes seen.",
    ({ member }) => member.metrics.leaderChanges,
  ],
  [
    "counter",
    "etcd_server_learner_promote_failures",
    "The total number of failed learner promotions (likely learner not ready) while this member is leader.",
    ({ member }) =>
      Array.from(member.metrics.failedPromotions, ([Reason, count]) => [{ Reason }, count]),
  ],
  [
    "counter",
    "etcd_server_learner_promote_successes",
    "The total number of successful learner promotions while this member is leader.",
    ({ member }) => member.metrics.promotions,
  ],
  [
    "gauge",
    "etcd_server_proposals_applied_total",
    "The total number of consensus proposals applied.",
    ({ member }) => member.state.appliedIndex,
  ],
  [
    "gauge",
    "etcd_server_proposals_committed_total",
    "The total number of consensus proposals committed.",
    ({ member }) => member.committedIndex,
  ],
  [
    "counter",
    "etcd_server_proposals_failed_total",
    "The total number of failed proposals seen.",
    ({ member }) => member.failedProposals,
  ],
  [
    "gauge",
    "etcd_server_proposals_pending",
    "The current number of pending proposals to commit.",
    ({ member }) => member.pendingProposals,
  ],
  [
    "gauge",
    "etcd_server_quota_backend_bytes",
    "Current backend storage quota size in bytes.",
    ({ member: { state } }) => (Number.isFinite(state.quota.bytesMax) ? state.quota.bytesMax : 0),
  ],
  [
    "histogram",
    "etcd_server_range_duration_seconds",
    "The latency distributions of txn.Range",
    ({ member }) => timesSamples(member.metrics.ranges, (_, success) => ({ success })),
  ],
  [
    "counter",
    "etcd_server_read_indexes_failed_total",
    "The total number of failed read indexes seen.",
    ({ member }) => member.metrics.readIndexesFailed,
  ],
  [
    "histogram",
    "etcd_server_request_duration_seconds",
    "Response latency distribution in seconds for each type.",
    ({ member }) => timesSamples(member.metrics.requests, (type, success) => ({ success, type })),
  ],
  [
    "counter",
    "etcd_server_slow_apply_total",
    "The total number of slow apply requests (likely overloaded from slow disk).",
    ({ member }) => member.metrics.slowApplies,
  ],
  [
    "counter",
    "etcd_server_slow_read_indexes_total",
    "The total number of pending read indexes not in sync with leader's or timed out read index " +
      "requests.",
    ({ member }) => member.metrics.slowReadIndexes,
  ],
  [
    "gauge",
    "etcd_server_snapshot_apply_in_progress_total",
    "1 if the server is applying the incoming snapshot. 0 if none.",
    ({ member }) => member.metrics.storage.snapshotsApplying,
  ],
  [
    "gauge",
    "etcd_server_version",
    "Which version is running. 1 for 'server_version' label with current version.",
    () => one({ server_version: SERVER_VERSION }),
  ],
];

function sum(stats: Sources["stats"], read: (method: MethodStats) => number): number {
  let total = 0;
  for (const method of stats.values()) total += read(method);
  return total;
}

/** etcd's names of operations, such as `Put` for `put`. */
const NAMES: ReadonlyMap<number, string> = new Map(
  Object.entries(OPERATION).map(([name, number]) => [
    number,
    name[0]!.toUpperCase() + name.slice(1),
  ]),
);

function timesSamples(
  times: OperationTimes,
  labels: (name: string, success: string) => Labels,
): Sample[] {
  return Array.from(times.entries(), ({ operation, isOk, histogram }) => [
    labels(NAMES.get(operation) ?? "unknown", String(isOk)),
    histogram,
  ]);
}

function alarmSamples({ member }: Sources): Sample[] {
  return member.state.alarms.list().map(({ memberID, alarm }) => {
    const names: Readonly<Record<string, number>> = api.ALARM_TYPE;
    const name = Object.keys(names).find((each) => names[each] === alarm) ?? String(alarm);
    return [{ alarm_type: name, server_id: idToHex(memberID) }, 1];
  });
}

function featureSamples({ config }: Sources): Sample[] {
  const stages: Readonly<Record<string, { stage: string }>> = {
    ...GATES,
    AllAlpha: { stage: "ALPHA" },
    AllBeta: { stage: "BETA" },
  };
  return Array.from(config.featureGates, ([name, isOn]) => [
    { name, stage: stages[name]!.stage },
    Number(isOn),
  ]);
}

function* healthSamples({ probes }: Sources): Iterable<Sample> {
  for (const { probe, name, success, error } of probes.tallies) {
    if (error > 0) yield [{ name, status: "error", type: probe }, error];
    if (success > 0) yield [{ name, status: "success", type: probe }, success];
  }
}

function peerSamples(self: bigint, members: readonly { id: bigint }[]): Sample[] {
  return members.map(({ id }) => [{ Local: idToHex(self), Remote: idToHex(id) }, 1]);
}
