import type { WalContent } from "../../storage/disk/index.ts";
import type { State } from "../../state/apply/index.ts";
import {
  idToHex,
  refusalOfClusterVersion,
  refusalOfHold,
  type Roster,
  refusalOfStorageVersion,
} from "../../state/cluster/index.ts";
import type { Bootstrap } from "../bootstrap/index.ts";
import { type Config, startError } from "../config/index.ts";

/** A reason not to start that the operator can do something about. */
export class BootError extends Error {}

/** The directory is that of a member which its cluster has removed. */
export class RemovedError extends BootError {
  readonly ids: Bootstrap["ids"];

  constructor(ids: Bootstrap["ids"]) {
    super("this member was removed from its cluster");
    this.ids = ids;
  }
}

/** What to do about a member whose files are damaged or incomplete. */
export const WAY_OUT =
  'If most members work, replace this one with "quordctl member replace"; otherwise restore a ' +
  "backup or a snapshot with quordutl. See docs/guides/recovery.md";

/**
 * Refuses a data directory with a version that cannot be served. Throws the FlagError that
 * `startError` makes for a storage version that does not fit, and BootError for all other reasons.
 */
export function refuseVersions({ members }: State, config: Config): void {
  const storageVersion = refusalOfStorageVersion(members.storageVersion);
  if (storageVersion !== undefined) throw startError(storageVersion);
  const clusterVersion = refusalOfClusterVersion(members.version);
  if (clusterVersion !== undefined) throw new BootError(`${clusterVersion}: ${members.version}`);
  const hold = refusalOfHold(members.version, config.maxClusterVersion);
  if (hold !== undefined) throw new BootError(hold);
}

/** Refuses a log that does not continue the page file at `path`. Throws BootError. */
export function refuseGap(
  { storedIndex }: Pick<State, "storedIndex">,
  log: WalContent | undefined,
  path: string,
): void {
  const snapshotIndex = log?.snapshot.index ?? 0;
  if (storedIndex < snapshotIndex) throw missingData(path, storedIndex, snapshotIndex);
  const lastIndex = Math.max(log?.lastIndex ?? 0, snapshotIndex);
  if (storedIndex > lastIndex) throw missingEntries(path, storedIndex, lastIndex);
}

/**
 * Throws BootError if this member was removed from its cluster, or if it is a learner and
 * `--force-new-cluster` is set.
 */
export function refuseMember(
  ids: Bootstrap["ids"],
  { members, removedIds }: Roster,
  config: Config,
): void {
  const { memberId: id } = ids;
  if (removedIds.includes(id)) throw new RemovedError(ids);
  if (config.forceNewCluster && members.some((member) => member.id === id && member.isLearner)) {
    throw new BootError("a learner cannot become the only member of its cluster: it has no vote");
  }
}

/**
 * Throws BootError if the log's snapshot names this member as a voter, but the page file lists it
 * neither as a member nor as removed. The member could then never lead. The page file is the
 * damaged one, because only the log has checksums. `--force-new-cluster` skips the check, because
 * it adds the member again.
 */
export function refuseLostMember(
  { members, removedIds }: Roster,
  { metadata: { nodeId }, snapshot: { confState } }: WalContent,
  path: string,
  { forceNewCluster }: Config,
): void {
  if (forceNewCluster || !confState.voters.includes(nodeId)) return;
  if (members.some(({ id }) => id === nodeId) || removedIds.includes(nodeId)) return;
  const lack = `it lacks member ${idToHex(nodeId)}, which the log names as a voter`;
  throw new BootError(`${path} is damaged: ${lack}. ${WAY_OUT}`);
}

/**
 * The error for a log that continues a snapshot, with a page file that ends before that snapshot.
 */
export function missingData(path: string, storedIndex: number, snapshotIndex: number): BootError {
  return new BootError(
    `the page file (${path}) ends at entry ${storedIndex}, before the log's ` +
      `snapshot at ${snapshotIndex}: the data between them is missing: ` +
      // Runbooks search for etcd's words.
      `failed to find database snapshot file (snap: snapshot file doesn't exist). ${WAY_OUT}`,
  );
}

function missingEntries(path: string, storedIndex: number, lastIndex: number): BootError {
  return new BootError(
    `the page file (${path}) is ahead of the log: it holds entry ${storedIndex}, ` +
      `the log ends at ${lastIndex}. The log has lost entries, and a member without them would ` +
      `ignore as many new writes. ${WAY_OUT}`,
  );
}
