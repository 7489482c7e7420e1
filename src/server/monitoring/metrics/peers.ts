import type { Family, Sample } from "../../../common/observe/index.ts";
import type { PeerMetrics, PeerCounter, PeerHistogram } from "../../../consensus/peer/index.ts";

type Kind = Family["type"];
type Row = readonly [type: Kind, name: string, help: string, label: string, of: Read];
type Read = (metrics: PeerMetrics) => PeerCounter | PeerHistogram;

/** The metrics of etcd's `rafthttp/metrics.go`. A family without any series is left out. */
const ROWS: readonly Row[] = [
  [
    "counter",
    "peer_sent_bytes_total",
    "The total number of bytes sent to peers.",
    "To",
    (metrics) => metrics.sentBytes,
  ],
  [
    "counter",
    "peer_received_bytes_total",
    "The total number of bytes received from peers.",
    "From",
    (metrics) => metrics.receivedBytes,
  ],
  [
    "counter",
    "peer_sent_failures_total",
    "The total number of send failures from peers.",
    "To",
    (metrics) => metrics.sendFailures,
  ],
  [
    "counter",
    "peer_received_failures_total",
    "The total number of receive failures from peers.",
    "From",
    (metrics) => metrics.receiveFailures,
  ],
  [
    "counter",
    "snapshot_send_success",
    "Total number of successful snapshot sends",
    "To",
    (metrics) => metrics.snapshotsSent,
  ],
  [
    "gauge",
    "snapshot_send_inflights_total",
    "Total number of inflight snapshot sends",
    "To",
    (metrics) => metrics.snapshotsSending,
  ],
  [
    "counter",
    "snapshot_send_failures",
    "Total number of snapshot send failures",
    "To",
    (metrics) => metrics.snapshotSendFailures,
  ],
  [
    "histogram",
    "snapshot_send_total_duration_seconds",
    "Total latency distributions of v3 snapshot sends",
    "To",
    (metrics) => metrics.snapshotSendSeconds,
  ],
  [
    "counter",
    "snapshot_receive_success",
    "Total number of successful snapshot receives",
    "From",
    (metrics) => metrics.snapshotsReceived,
  ],
  [
    "gauge",
    "snapshot_receive_inflights_total",
    "Total number of inflight snapshot receives",
    "From",
    (metrics) => metrics.snapshotsReceiving,
  ],
  [
    "counter",
    "snapshot_receive_failures",
    "Total number of snapshot receive failures",
    "From",
    (metrics) => metrics.snapshotReceiveFailures,
  ],
  [
    "histogram",
    "snapshot_receive_total_duration_seconds",
    "Total latency distributions of v3 snapshot receives",
    "From",
    (metrics) => metrics.snapshotReceiveSeconds,
  ],
  [
    "histogram",
    "peer_round_trip_time_seconds",
    "Round-Trip-Time histogram between peers",
    "To",
    (metrics) => metrics.roundTripSeconds,
  ],
];

/** Metrics of the connections to other members, with one series for each of them. */
export function peerFamilies({
  metrics,
  localId,
}: {
  readonly metrics: PeerMetrics;
  /** This member's id in hexadecimal. */
  readonly localId: string;
}): Family[] {
  const pairs = (counter: PeerCounter): Sample[] =>
    [...counter].map(([Remote, value]) => [{ Local: localId, Remote }, value]);
  return [
    {
      name: "etcd_network_active_peers",
      type: "gauge",
      help: "The current number of active peer connections.",
      samples: () => pairs(metrics.activePeers),
    },
    {
      name: "etcd_network_disconnected_peers_total",
      type: "counter",
      help: "The total number of disconnected peers.",
      samples: () => pairs(metrics.disconnectedPeers),
    },
    ...ROWS.map(([type, name, help, label, of]) => ({
      name: `etcd_network_${name}`,
      type,
      help,
      samples: (): Sample[] => [...of(metrics)].map(([who, value]) => [{ [label]: who }, value]),
    })),
  ];
}
