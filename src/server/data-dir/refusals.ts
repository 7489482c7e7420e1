import type { DamagedPart } from "../../common/base/index.ts";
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

/** What a member has found wrong with its own data. */
export interface Damage {
  readonly part: DamagedPart;
  /** The damaged file or directory. */
  readonly path: string;
  /** What was found. */
  readonly reason: string;
  /** Undefined if the log does not give them. */
  readonly ids?: Bootstrap["ids"] | undefined;
  /** Identifies the record on the disk, for `--accept-damage`. Undefined if there is no record. */
  readonly recordCode?: string;
}

/** The directory cannot be served because it is damaged. The message has the way out. */
export class DamagedError extends BootError {
  readonly damage: Damage;

  constructor(damage: Damage, options: ErrorOptions & { wayOut?: string | undefined } = {}) {
    super(`${damageText(damage)}. ${options.wayOut ?? wayOutOf(damage)}`, options);
    this.damage = damage;
  }
}

export const damageText = ({ path, reason }: Damage): string => `${path} is damaged: ${reason}`;

/** What a person can do about a damaged member that does not repair itself. */
export function wayOutOf(damage: Damage): string {
  const id = damage.ids === undefined ? "" : ` ${idToHex(damage.ids.memberId)}`;
  if (damage.part === "history") {
    return (
      `Keep a copy of its data: "quordutl takeover --force" makes that a cluster of its own, with ` +
      `the newer writes. Then replace this member with "quordctl member replace${id}". ` +
      "See docs/guides/damage.md"
    );
  }
  return (
    `${firstResortOf(damage)}If most members have their data, start them, and replace this one ` +
    `with "quordctl member replace${id}", but keep its old files. If fewer do, run ` +
    '"quordutl takeover" on one of them. If none does, restore a backup or a snapshot with ' +
    `quordutl.${lastResortOf(damage)} See docs/guides/damage.md`
  );
}

/** Sentences to put before advice that gives the data up. Empty unless the data may be intact. */
export function firstResortOf({ part }: Damage): string {
  if (part !== "directory") return "";
  return (
    "If its disk was mounted late or the directory was moved, the data is intact: see that it is " +
    "at this path, and restart the member. The rest applies only if the data is lost. "
  );
}

/** Sentences to append for a member that has the last copy. Empty if nothing can be saved. */
export function lastResortOf({ part, recordCode }: Damage): string {
  const restore =
    part === "log"
      ? ' If this is the last copy, "quordutl snapshot restore DATA-DIR/member/snap/db ' +
        '--skip-hash-check --replay-wal WAL-DIR" keeps the writes before the damage.'
      : "";
  if (recordCode === undefined) return restore;
  return `${restore} As a last resort, --accept-damage=${recordCode} starts on the damaged data.`;
}

/**
 * Refuses a data directory with a version that cannot be served. Throws the FlagError that
 * `startError` makes for a storage version that does not fit, and BootError for all other reasons.
 */
export function refuseVersions({ members }: State, config: Config): void {
  const storageVersion = refusalOfStorageVersion(members.storageVersion);
  if (storageVersion !== undefined)
    throw startError(storageVersion + remedyFor(members.storageVersion));
  const clusterVersion = refusalOfClusterVersion(members.version);
  if (clusterVersion !== undefined)
    throw new BootError(`${clusterVersion}: ${members.version}${remedyFor(members.version)}`);
  const hold = refusalOfHold(members.version, config.maxClusterVersion);
  if (hold !== undefined) throw new BootError(hold);
}

/** What follows etcd's text for the data of a newer etcd. It is empty for that of an older one. */
function remedyFor(version: string): string {
  if (refusalOfClusterVersion(version) === undefined) return "";
  return (
    '; start the etcd that wrote this data, run "etcdctl downgrade enable 3.7", ' +
    'and wait until "endpoint status" shows the storage version 3.7.0'
  );
}

type Paths = Readonly<Record<"database" | "log", string>>;

/** Refuses a log that does not continue the page file. Throws DamagedError. */
export function refuseGap(
  { storedIndex }: Pick<State, "storedIndex">,
  log: WalContent | undefined,
  paths: Paths,
): void {
  const snapshotIndex = log?.snapshot.index ?? 0;
  if (storedIndex < snapshotIndex) throw missingData(paths.database, storedIndex, snapshotIndex);
  const lastIndex = Math.max(log?.lastIndex ?? 0, snapshotIndex);
  if (storedIndex > lastIndex) throw missingEntries(paths, storedIndex, lastIndex);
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
    throw new BootError(
      "a learner cannot become the only member of its cluster: it has no vote. " +
        'Remove the flag, and run "quordutl takeover" on its directory; see docs/guides/two-sites.md',
    );
  }
}

/**
 * Throws DamagedError if the log's snapshot names this member as a voter, but the page file has it
 * neither as a member nor as removed. The member could then never lead. The page file is the
 * damaged one, because the log always has checksums. `--force-new-cluster` skips the check,
 * because it adds the member again.
 */
export function refuseLostMember(
  { members, removedIds }: Roster,
  { metadata: { nodeId }, snapshot: { confState } }: WalContent,
  path: string,
  { forceNewCluster }: Config,
): void {
  if (forceNewCluster || !confState.voters.includes(nodeId)) return;
  if (members.some(({ id }) => id === nodeId) || removedIds.includes(nodeId)) return;
  const reason = `it lacks member ${idToHex(nodeId)}, which the log names as a voter`;
  throw new DamagedError({ part: "database", path, reason });
}

/**
 * The error for a log that continues a snapshot, with a page file that ends before that snapshot.
 */
export function missingData(path: string, storedIndex: number, snapshotIndex: number): BootError {
  const reason =
    `it ends at entry ${storedIndex}, before the log's snapshot at ${snapshotIndex}: ` +
    (storedIndex === 0 ? "unless --data-dir is wrong or its disk is not mounted, " : "") +
    "the data between them is missing: " +
    // Runbooks search for etcd's words.
    "failed to find database snapshot file (snap: snapshot file doesn't exist)";
  return new DamagedError({ part: "database", path, reason });
}

function missingEntries(paths: Paths, storedIndex: number, lastIndex: number): BootError {
  const subject =
    lastIndex === 0 ? "Unless --wal-dir is wrong or its disk is not mounted, the" : "The";
  const reason =
    `the database file (${paths.database}) is ahead of the log: it holds entry ${storedIndex}, ` +
    `the log ends at ${lastIndex}. ${subject} ` +
    "log has lost entries, and a member without them would ignore as many new writes";
  return new DamagedError({ part: "log", path: paths.log, reason });
}
