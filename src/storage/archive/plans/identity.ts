/**
 * A cluster id follows from the peer URLs, so all servers with default settings have the same one.
 * This file tells them apart by what their snapshots show. Two snapshots count as related unless
 * something proves that they are not.
 */
import type { SnapshotPosition } from "../names.ts";
import type { Timeline } from "../timeline.ts";
import { looksRestored } from "./succession.ts";

export interface Identity {
  /** The ids of a cluster's only member and of its data directory, in hexadecimal. */
  readonly server?: { readonly member: string; readonly directory: string } | undefined;
  /** The first revision whose time is known. Only a copy of the same data has the same time. */
  readonly oldest?: { readonly revision: number; readonly timeMs: number } | undefined;
  /** Hashes of some changes, by `REVISION.SUB`. In one history, a revision never changes. */
  readonly changes: Readonly<Record<string, string>>;
}

export const NO_IDENTITY: Identity = { changes: {} };

/** A snapshot that begins a timeline. */
export interface Newcomer extends SnapshotPosition {
  readonly identity: Identity;
  /** Whether a record of the destination says that its cluster was restored from there. */
  readonly isRestoredHere: boolean;
}

/** An owner, with the end of its newest timeline and the identity of its newest snapshot. */
export interface KnownOwner extends Pick<Timeline, "lastRevision" | "lastMs"> {
  readonly id: string;
  readonly identity: Identity;
}

const [SAME_DIRECTORY, SAME_BEGINNING, UNRELATED] = [Infinity, 1_000_000, -Infinity];

/**
 * The owner whose data the newcomer continues. Undefined if there is none, or if two fit equally
 * well, since a wrong guess would let retention delete another cluster's backups.
 */
export function matchOwner(newcomer: Newcomer, owners: readonly KnownOwner[]): string | undefined {
  const scores = owners.map((owner) => scoreOf(newcomer, owner));
  const best = Math.max(...scores);
  if (best === UNRELATED || scores.indexOf(best) !== scores.lastIndexOf(best)) return undefined;
  return owners[scores.indexOf(best)]!.id;
}

/** How much shows that the newcomer has the owner's data. */
function scoreOf(newcomer: Newcomer, owner: KnownOwner): number {
  const [ours, theirs] = [newcomer.identity, owner.identity];
  if (ours.server && ours.server.directory === theirs.server?.directory) return SAME_DIRECTORY;
  const { equal, different } = compareChanges(ours, theirs);
  if (ours.oldest && ours.oldest.timeMs === theirs.oldest?.timeMs && equal > 0) {
    return SAME_BEGINNING + equal;
  }
  // A restored cluster has a new directory, and may use the revisions after its moment again.
  const isUnrelated = looksRestored(newcomer)
    ? different > 0 && equal === 0 && !newcomer.isRestoredHere
    : different > 0 || wasFoundedApart(ours, owner);
  if (isUnrelated) return UNRELATED;
  return owner.lastRevision > 1 ? equal : -1;
}

/** Counts the revisions that both samples have. */
export function compareChanges(a: Identity, b: Identity): { equal: number; different: number } {
  const common = Object.keys(a.changes).filter((at) => at in b.changes);
  const equal = common.filter((at) => a.changes[at] === b.changes[at]).length;
  return { equal, different: common.length - equal };
}

/** The caller has ruled out that both have the same directory. */
function wasFoundedApart({ server, oldest }: Identity, owner: KnownOwner): boolean {
  const theirs = owner.identity;
  // A member that replaces another one has a new directory, but also a new id.
  if (server && theirs.server) return server.member === theirs.server.member;
  // Of an owner whose snapshot shows nothing, the names still say when it had which revision.
  if (oldest === undefined || Object.keys(theirs.changes).length > 0) return false;
  return oldest.revision <= owner.lastRevision && oldest.timeMs > owner.lastMs;
}
