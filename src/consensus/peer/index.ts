/**
 * The connections between members, in etcd's peer protocol: streams of raft messages, POSTs while
 * there is no stream, snapshots, probes, and the requests that members send each other over HTTP. A
 * `Transport` sends to all peers of one member, and `createPeerServer` answers them.
 */
export type { PeerReply } from "../member/index.ts";
export {
  type FetchedMembers,
  fetchDowngradeEnabled,
  fetchLogEnd,
  fetchMembers,
  fetchReport,
  hashKv as fetchHashKv,
  type LogEnd,
  logNotReached,
  version as fetchVersion,
  type PeerRoute,
} from "./calls.ts";
export { type Guard, type PeerLogger, REMOVED, type TransportOptions } from "./local.ts";
export { type PeerCounter, type PeerHistogram, PeerMetrics } from "./metrics.ts";
export { createPeerServer } from "./server.ts";
export { Transport } from "./transport.ts";
