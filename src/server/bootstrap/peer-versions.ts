import {
  type ClusterMember,
  type PeerVersions,
  refusalOfHold,
  refusalOfPeers,
} from "../../state/cluster/index.ts";
import { fetchVersion } from "../../consensus/peer/index.ts";
import { type Config, startError } from "../config/index.ts";
import { routeTo } from "./route.ts";

/**
 * Timeout for an answer. Members that start together do not answer each other yet, so they all wait
 * this long.
 */
const VERSION_MS = 2000;

/** Asks members for their versions at their peer URLs. Leaves out those that do not answer. */
export async function askVersions(
  members: readonly Pick<ClusterMember, "peerUrls">[],
  config: Config,
): Promise<PeerVersions[]> {
  const asked = members.map(async ({ peerUrls }) => {
    const reply = await fetchVersion({ ...routeTo(peerUrls, config), timeoutMs: VERSION_MS });
    return reply.kind === "value" ? [{ url: peerUrls.join(), ...reply.value }] : [];
  });
  return (await Promise.all(asked)).flat();
}

/**
 * Throws FlagError if the cluster of these members is too old for quord, or if its version is above
 * `--max-cluster-version`.
 */
export function checkVersions(peers: readonly PeerVersions[], config: Config): void {
  const ofHold = peers.map(({ cluster }) => refusalOfHold(cluster, config.maxClusterVersion));
  const refusal = refusalOfPeers(peers) ?? ofHold.find((text) => text !== undefined);
  if (refusal !== undefined) throw startError(refusal);
}
