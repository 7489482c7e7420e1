import {
  isBelow,
  MIN_CLUSTER_VERSION,
  MIN_PEER_VERSION,
  SERVER_VERSION,
  shortVersion,
  versionOf,
} from "./versions.ts";

/** The end of each refusal that concerns a move from etcd. */
export const SEE_GUIDE = "see docs/guides/moving.md";

/**
 * Marks a version that `--max-cluster-version` holds down. It is build metadata of a semantic
 * version, which etcd ignores when it compares versions.
 */
const HELD = "+held";

/**
 * The server version that this member reports to other members. `hold` is `--max-cluster-version`:
 * `3.5`, `3.6` or empty. A leader raises the cluster to the lowest version that members report, so
 * one member with the flag keeps the cluster version down, even if the leader runs etcd.
 */
export function versionForPeers(hold = ""): string {
  return hold === "" ? SERVER_VERSION : `${hold}.0${HELD}`;
}

/** Why `--max-cluster-version` cannot hold a cluster of this version; undefined when it can. */
export function refusalOfHold(cluster: string, hold: string): string | undefined {
  if (hold === "" || !isBelow(versionForPeers(hold), cluster)) return undefined;
  return (
    `--max-cluster-version=${hold} cannot lower a cluster that has version ` +
    `${shortVersion(cluster)} already: start without the flag; ${SEE_GUIDE}`
  );
}

/** The answer of another member to `/version`. */
export interface PeerVersions {
  readonly url: string;
  readonly server: string;
  readonly cluster: string;
}

/** Why quord must not propose anything to these members; undefined when it may. */
export function refusalOfPeers(peers: readonly PeerVersions[]): string | undefined {
  const old = peers.find(isOldServer) ?? peers.find(isEtcdInOldCluster);
  if (old === undefined) return undefined;
  const least = shortVersion(MIN_PEER_VERSION);
  return (
    `incompatible with current running cluster: the member at ${old.url} runs etcd ${old.server} ` +
    `with cluster version ${old.cluster}, and entries of quord crash members below ${least}. ` +
    `Upgrade all members to etcd ${least} first, or stop them all before quord starts; ${SEE_GUIDE}`
  );
}

function isOldServer({ server }: PeerVersions): boolean {
  return versionOf(server) !== undefined && isBelow(server, MIN_PEER_VERSION);
}

/**
 * Whether the peer is etcd in a cluster below 3.5. Such a peer would pass quord's entries on to an
 * old member that does not answer now. Members of quord would not, and are exempt: they report an
 * old cluster version until the last member has been moved to quord.
 */
function isEtcdInOldCluster({ server, cluster }: PeerVersions): boolean {
  const isEtcd = isBelow(server, SERVER_VERSION) && !server.endsWith(HELD);
  return isEtcd && isBelow(MIN_CLUSTER_VERSION, cluster) && isBelow(cluster, MIN_PEER_VERSION);
}
