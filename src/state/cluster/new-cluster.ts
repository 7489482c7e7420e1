import { quoteText } from "../../common/base/index.ts";
import { idToHex, type ClusterMember } from "./member.ts";
import type { UrlsMap } from "./urls.ts";

/**
 * The hash functions that compute the ids of members and of a cluster, as etcd does. The module
 * `member-ids` implements them.
 */
export interface Hashing {
  readonly memberId: (peerUrls: readonly string[], token: string) => bigint;
  readonly clusterId: (memberIds: readonly bigint[]) => bigint;
}

/** The id and the first members of a new cluster. All are voters, in ascending order of id. */
export interface NewCluster {
  readonly clusterId: bigint;
  readonly members: readonly ClusterMember[];
}

/**
 * A new cluster of these members (etcd: `NewClusterFromURLsMap`), or a text that says why it is
 * invalid.
 */
export function newCluster(names: UrlsMap, token: string, hashing: Hashing): NewCluster | string {
  const members = new Map<bigint, ClusterMember>();
  for (const [name, peerUrls] of names) {
    const id = hashing.memberId(peerUrls, token);
    const member = { id, name, peerUrls, clientUrls: [], isLearner: false };
    if (members.has(id)) return `member exists with identical ID ${shortText(member)}`;
    if (id === 0n) return "cannot use 0 as member id";
    members.set(id, member);
  }
  const ascending = [...members.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
  return { clusterId: hashing.clusterId(ascending.map(({ id }) => id)), members: ascending };
}

/** A member as Go prints a pointer to one. */
function shortText({ id, peerUrls, isLearner, name, clientUrls }: ClusterMember): string {
  const [peers, clients] = [peerUrls.join(" "), clientUrls.join(" ")];
  return `&{${idToHex(id)} {[${peers}] ${isLearner}} {${name} [${clients}]}}`;
}

/**
 * Returns the configured members with the ids that they have in the running cluster. `isSame`
 * compares the peer URLs of two members. If a running member is not configured, only that member is
 * returned, as `unmatched` (etcd: `ValidateClusterAndAssignIDs`).
 */
export function assignIds(
  running: readonly ClusterMember[],
  configured: readonly ClusterMember[],
  isSame: (a: readonly string[], b: readonly string[]) => boolean,
): ClusterMember[] | { readonly unmatched: ClusterMember } {
  const ids = new Map<ClusterMember, bigint>();
  for (const member of running) {
    const match = configured.find(({ peerUrls }) => isSame(member.peerUrls, peerUrls));
    if (match === undefined) return { unmatched: member };
    ids.set(match, member.id);
  }
  return configured
    .map((member) => ({ ...member, id: ids.get(member) ?? member.id }))
    .sort((a, b) => (a.id < b.id ? -1 : 1));
}

/** A cluster as etcd's errors print it. */
export function clusterText(clusterId: bigint, members: readonly ClusterMember[]): string {
  const parts = members.map((member) => `&${memberText(member)}`);
  return `{ClusterID:${idToHex(clusterId)} Members:[${parts.join(" ")}] RemovedMemberIDs:[]}`;
}

/** A member as Go prints one with its field names. */
export function memberText(member: ClusterMember): string {
  const { id, peerUrls, isLearner } = member;
  return (
    `{ID:${idToHex(id)} RaftAttributes:{PeerURLs:[${peerUrls.join(" ")}] IsLearner:${isLearner}} ` +
    `Attributes:${attributesText(member)}}`
  );
}

/** A member's name and client URLs as Go prints them: `{Name:a ClientURLs:[url url]}`. */
export function attributesText(member: Pick<ClusterMember, "name" | "clientUrls">): string {
  return `{Name:${member.name} ClientURLs:[${member.clientUrls.join(" ")}]}`;
}

/** The error for a member of the running cluster that was not configured, in etcd's words. */
export function unmatchedText({ id, peerUrls }: ClusterMember, reason: string): string {
  const urls = peerUrls.join(" ");
  return (
    `PeerURLs: no match found for existing member (${idToHex(id)}, [${urls}]), ` +
    `last resolver error (${reason})`
  );
}

/** The error when the configured members do not include this one. */
export function localNameProblem(names: UrlsMap, name: string): string | undefined {
  if (names.has(name)) return undefined;
  return `couldn't find local name ${quoteText(name)} in the initial cluster configuration`;
}
