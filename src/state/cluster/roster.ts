import type { ConfState } from "../../wire/proto/index.ts";
import { type ClusterMember, idToHex } from "./member.ts";

// Up to 3.5, etcd takes its members from the v2 store, and the copy in the page file goes wrong
// unnoticed. 3.5.1 to 3.5.19 store no promotion, name or new URL there (etcd#19557), and a restore
// by 3.4 leaves the former members (etcd#20967).

/** The members of a cluster at one entry of its log. */
export interface Roster {
  readonly members: readonly ClusterMember[];
  readonly removedIds: readonly bigint[];
}

/**
 * The members at a snapshot. Raft's configuration decides which members there are and which of them
 * vote. Their URLs and names come from the snapshot's `dump`, or else from the page file. If
 * neither has a peer URL for some member, returns that member's id instead of a roster.
 */
export function rosterAt(
  { voters, learners }: ConfState,
  { dump, stored }: { readonly dump: Roster; readonly stored: Roster },
): Roster | bigint {
  const ids = [...voters, ...learners];
  const members: ClusterMember[] = [];
  for (const id of ids) {
    const copies = [...dump.members, ...stored.members].filter((member) => member.id === id);
    const member = copies.find(({ peerUrls }) => peerUrls.length > 0);
    if (member === undefined) return id;
    const name = copies.find((copy) => copy.name !== "")?.name ?? "";
    members.push({ ...member, name, isLearner: learners.includes(id) });
  }
  return { members, removedIds: dump.removedIds.filter((id) => !ids.includes(id)) };
}

/** A sentence for each fault of the page file's members that matters to raft. */
export function faultsOf(stored: Roster, { members }: Roster): string[] {
  const faults: string[] = [];
  const report = (id: bigint, text: string) => faults.push(`member ${idToHex(id)} ${text}`);
  for (const { id } of stored.members) {
    if (members.some((member) => member.id === id)) continue;
    report(id, "is in the database file, but not in the cluster");
  }
  for (const member of members) {
    const { id, peerUrls } = member;
    const copy = stored.members.find((other) => other.id === id);
    if (copy === undefined) {
      report(id, "is in the cluster, but not in the database file");
      continue;
    }
    if (copy.isLearner !== member.isLearner) {
      report(id, `is a ${roleOf(member)}, but a ${roleOf(copy)} in the database file`);
    }
    if (copy.peerUrls.join() !== peerUrls.join()) {
      report(id, `is at ${peerUrls.join()}, but at ${copy.peerUrls.join()} in the database file`);
    }
  }
  return faults;
}

const roleOf = ({ isLearner }: ClusterMember): string => (isLearner ? "learner" : "voter");
