import type { Failure } from "../../wire/proto/index.ts";
import type { Db } from "../../storage/bolt/index.ts";
import type { State } from "../../state/apply/index.ts";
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
   * After this many bytes of entries the log gets a snapshot record. Some entries before it are
   * kept.
   */
  readonly snapshotBytes: number;
  readonly snapshotCatchUpBytes: number;
  /** See `AutoCompactor`. Retention 0: no automatic compaction. */
  readonly autoCompactionMode: AutoCompactionMode;
  readonly autoCompactionRetention: number;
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
  /** The cluster version rises no higher than `3.5` or `3.6`; empty or absent: no limit. */
  readonly maxClusterVersion?: string;
  /** Whether revokes of leases are still accepted when other requests are refused as too many. */
  readonly prioritizesRevokes: boolean;
  /** See `LeaseRenewals`; true by default. */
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
  /** The first sequence number of request ids, see `Proposals`. */
  readonly firstSequence: number;
  /** The index of the newest snapshot record of the log. */
  readonly snapshotIndex: number;
  /** See `LogSnapshotterOptions`. */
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
  /** Sends the replies that were written. */
  readonly flush: () => void;
  /** A fatal error: the process must stop, and say why. */
  readonly onFatal: (error: unknown) => void;
  /** Also used by the disk. */
  readonly metrics?: MemberMetrics;
}
