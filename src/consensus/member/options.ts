import type { Failure } from "../../wire/proto/index.ts";
import type { Db } from "../../storage/bolt/index.ts";
import type { State } from "../../state/apply/index.ts";
import type { ClusterMember, MemberRole } from "../../state/cluster/index.ts";
import type { MemoryStorage, RawNode } from "../raft/index.ts";
import type { AutoCompactionMode } from "./storage/auto-compactor.ts";
import type { SnapshotData } from "./storage/log-snapshotter.ts";
import type { MemberMetrics } from "./checks/metrics.ts";
import type { Ports } from "./ports.ts";

export interface MemberConfig {
  readonly tickMs: number;
  readonly electionMs: number;
  readonly preVote: boolean;
  /** Whether a member that starts may campaign sooner (`--initial-election-tick-advance`). */
  readonly electionTickAdvance: boolean;
  readonly requestBytesMax: number;
  readonly batchOperationsMax: number;
  readonly batchIntervalMs: number;
  readonly snapshotEntries: number;
  readonly snapshotCatchUpEntries: number;
  /** Least time from one batch of a compaction to the next (`--compaction-sleep-interval`). */
  readonly compactionPauseMs: number;
  readonly warningApplyMs: number;
  readonly warningUnaryMs: number;
  /**
   * After this many bytes of entries the log gets a snapshot record. Of the entries before the
   * record, about `snapshotCatchUpBytes` at most stay in memory for slow followers.
   */
  readonly snapshotBytes: number;
  readonly snapshotCatchUpBytes: number;
  /** A further bound on the entries that are kept for members which receive a snapshot. */
  readonly heldEntriesBytesMax?: number;
  /**
   * How much history automatic compaction keeps: the retention is in milliseconds in mode
   * `periodic`, and in revisions in mode `revision`. A retention of 0 turns it off.
   */
  readonly autoCompactionMode: AutoCompactionMode;
  readonly autoCompactionRetention: number;
  /** Whether the leader compacts ahead of the retention when space is short. */
  readonly compactsOnLowSpace: boolean;
  /** How often all data files are read and checked; 0: never. */
  readonly verifyIntervalMs: number;
  /** How often the leader compares the data of all members; 0: never. */
  readonly corruptCheckMs: number;
  /** How often the leader compares the hashes of compactions, if `checksCompactHashes`. */
  readonly compactHashCheckMs: number;
  readonly checksCompactHashes: boolean;
  /** Whether the NOSPACE alarm is cleared automatically when there is space again. */
  readonly autoDisarmNoSpace: boolean;
  /** Whether changes of the members are refused that could cost the cluster its quorum. */
  readonly checksReconfiguration: boolean;
  /** How often the leader checks whether a downgrade is complete; 0: never. */
  readonly downgradeCheckMs: number;
  /** The cluster version rises no higher than this, such as `3.5`; empty or absent for no limit. */
  readonly maxClusterVersion?: string;
  /** Whether revokes of leases are still accepted when other requests are refused as too many. */
  readonly prioritizesRevokes: boolean;
  /**
   * Whether a leader that is sure of its lead renews leases without asking a quorum (feature gate
   * FastLeaseKeepAlive); true by default.
   */
  readonly renewsFast?: boolean;
}

export interface MemberOptions {
  readonly ids: { readonly clusterId: bigint; readonly memberId: bigint };
  readonly config: MemberConfig;
  readonly node: RawNode;
  readonly storage: MemoryStorage;
  readonly state: State;
  readonly db: Db;
  readonly ports: Ports;
  /**
   * The number below 2^48 from which request ids count up. Late answers and entries of an earlier
   * run must match no id of this one, so it is random. etcd takes the wall clock, which can repeat.
   */
  readonly firstSequence: number;
  /** The index of the newest snapshot record of the log. */
  readonly snapshotIndex: number;
  /**
   * The index of the last entry of an old etcd that other members could not apply; 0 or absent for
   * none. The log is cut after it, so that they get a snapshot instead.
   */
  readonly unsendableIndex?: number;
  readonly snapshotData: SnapshotData;
  /** This member was removed from the cluster: the process must stop. */
  readonly onRemoved?: () => void;
  /** A snapshot of the leader replaced the state. `onRevision` was not called for its revisions. */
  readonly onRestored?: () => void;
  /**
   * Checks the token of a request that another member forwards. Resolves to undefined if it has
   * root's rights.
   */
  readonly refusalOfRoot?: ((token?: string) => Promise<Failure | undefined>) | undefined;
  /** The role that the members file gives a member now. Absent without such a file. */
  readonly listedRole?: ((member: ClusterMember) => MemberRole | undefined) | undefined;
  /** Sends the replies that were written. */
  readonly flush: () => void;
  /** A fatal error: the process must stop, and say why. */
  readonly onFatal: (error: unknown) => void;
  /** The writer of the log, which exists before the member, counts in these too. */
  readonly metrics: MemberMetrics;
}
