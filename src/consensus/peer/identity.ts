import { hex, type Local } from "./local.ts";

/** The fields that identify this member in each raft request and probe. */
export function identityFields(local: Local): Record<string, string> {
  return {
    "X-Server-From": hex(local.memberId),
    "X-Server-Version": local.version,
    "X-Min-Cluster-Version": local.minClusterVersion,
    "X-Etcd-Cluster-ID": hex(local.clusterId),
    "X-PeerURLs": local.peerUrls.join(","),
    ...(local.guard && { "X-Quord-Directories": local.guard.text }),
  };
}
