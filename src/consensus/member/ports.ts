import type { PageMiss } from "../../common/base/index.ts";
import type {
  Entry,
  Failure,
  HardState,
  Message,
  Snapshot,
  SnapshotMeta,
} from "../../wire/proto/index.ts";
import type { Commit, Db, PageRange, UnusedPages } from "../../storage/bolt/index.ts";
import type { State } from "../../state/apply/index.ts";
import type { ClusterMember } from "../../state/cluster/index.ts";

/**
 * Everything that a member needs from outside: files, network, time, and ids. The rest of this
 * module only computes, so a test with other ports decides what happens and when.
 */

export interface LogPort {
  /**
   * Appends entries and then the hard state, in one write, which is synced if `mustSync`. Resolves
   * when they are durable. Calls during a write share the next write, and resolve in order. Rejects
   * only with a fatal error: the process must stop.
   */
  append(batch: {
    readonly hardState: HardState | undefined;
    readonly entries: readonly Entry[];
    readonly mustSync: boolean;
  }): Promise<void>;
  /** Writes and syncs a `.snap` file, and then the snapshot record of the log. */
  saveSnapshot(meta: SnapshotMeta, v2json: Uint8Array): Promise<void>;
  /**
   * Like `saveSnapshot`, for a received snapshot whose page file is already on disk. Also writes
   * the hard state that commits the snapshot. After a crash, the snapshot counts only with it.
   */
  installSnapshot(snapshot: Snapshot, hardState: HardState): Promise<void>;
  /**
   * Reads the committed entries from index `from` on, in batches that may be empty. Ends where the
   * log's files have no more. Rejects if a file cannot be read.
   */
  readCommitted(from: number): AsyncIterable<readonly Entry[]>;
  /** Reads what a start would need, and yields the bytes of each step. Rejects at damage. */
  check(): AsyncIterable<number>;
  /** Allows the log to delete the segments whose entries all come before `index`. */
  release(index: number): Promise<void>;
  close(): Promise<void>;
}

export interface PageFilePort {
  /** The path of the file, for log lines. */
  readonly path: string;
  /**
   * Writes a commit: pages, sync, meta page, sync. Meanwhile the cache already has its pages. The
   * meta page, which makes the commit count, waits for `beforeMeta`.
   */
  write(commit: Commit, beforeMeta: () => Promise<void>): Promise<void>;
  /**
   * Truncates the file by one step towards this many pages, see `Db.readInPages`. Resolves to true
   * if more is left to cut. With `leavesRoom`, some unused space stays for growth. Never called
   * during a write.
   */
  shrink(sizeInPages: number, options: { readonly leavesRoom: boolean }): Promise<boolean>;
  /**
   * Fills the first unused pages of a range with zeros. Resolves to the rest of the range, if the
   * file has any. Never called during a write.
   */
  clear(unused: UnusedPages, range: PageRange): Promise<PageRange | undefined>;
  /** A loader for one piece of work. Urgent reads do not queue behind the others. */
  loader(priority: { readonly isUrgent: boolean }): PageLoader;
  /** Opens the file itself, for snapshots. It stays readable after another file has replaced it. */
  open(): RawFile;
  close(): Promise<void>;
}

/** Loads the pages that one piece of work misses. */
export interface PageLoader {
  /**
   * Resolves when the work should try again, which may miss again. It never rejects: if the read
   * has failed, the next try throws its error.
   */
  load(miss: PageMiss): Promise<void>;
  /** Gives up the loaded pages. Call this when the work has ended. */
  end(): void;
}

/** A file call that is under way. It is the same object for as long as the call lasts. */
export interface DiskCall {
  /** The kind of call, such as `write`. */
  readonly doing: string;
  readonly path: string;
}

/** The disks under the log, the page file and the snapshots. */
export interface DiskPort {
  /** The call that has been under way for the longest time, if there is any. */
  readonly oldestCall: DiskCall | undefined;
}

/** The size of a file system, and what this process may still write to it. */
export interface DiskSpace {
  readonly freeBytes: number;
  readonly totalBytes: number;
}

/** An open page file. */
export interface RawFile {
  /** Fills the bytes with those from the offset on. */
  read(offset: number, bytes: Uint8Array): Promise<void>;
  close(): void;
}

/** Page files of received snapshots, until they replace the page file of the member. */
export interface ReceivedPort {
  /** Creates a file. Rejects with the error of the disk. */
  create(): Promise<ReceivedFile>;
  /**
   * Opens the finished file of a snapshot, and restores the state in it. Rejects if it is damaged.
   */
  open(snapshot: Snapshot): Promise<ReceivedState>;
  /** Removes the finished file for an index. */
  discard(index: number): Promise<void>;
}

/**
 * A page file that is being received. Calls must not overlap. A call that rejects has removed the
 * file.
 */
export interface ReceivedFile {
  readonly sizeBytes: number;
  /** The caller may reuse the bytes after this resolves. */
  write(bytes: Uint8Array): Promise<void>;
  /** Syncs the file, and names it after the index of its snapshot. */
  finish(index: number): Promise<void>;
  abort(): Promise<void>;
}

/** The state in a received page file, beside the state that serves. */
export interface ReceivedState {
  readonly state: State;
  readonly db: Db;
  /**
   * Renames the file to the page file of the member, durably. Rejects with the error of the disk.
   */
  adopt(): Promise<void>;
  /** `PageFilePort` uses this file from now on. */
  use(): void;
  /** Closes the file, which will not be used. */
  close(): Promise<void>;
}

/** The result of a call to another member. */
export type PeerReply<T> =
  | { readonly kind: "value"; readonly value: T }
  /** The other member refused. The failure is one of `proto/errors.ts` where etcd has one. */
  | { readonly kind: "refused"; readonly failure: Failure }
  /** There was no connection, no answer in time, or no valid answer. */
  | { readonly kind: "unreached"; readonly reason: string };

/** A lease as the leader knows it. */
export interface PeerLease {
  /** -1: the lease is unknown or expired, and the other fields are empty. */
  readonly ttlSeconds: number;
  readonly grantedSeconds: number;
  readonly keys: readonly Uint8Array[];
}

/**
 * The TTLs in seconds of a batch of renewed leases, in their order. 0: there is no such lease. A
 * lease whose TTL is undefined or missing was not renewed, and must be asked for singly.
 */
export type PeerTtls = readonly (number | undefined)[];

/** The answer to `GET /members/hashkv`. */
export interface PeerHash {
  readonly hash: number;
  readonly compactRevision: number;
  readonly hashRevision: number;
  /** The current revision of that member. */
  readonly revision: number;
}

/** What all members have in common after they have applied the entry `index`. */
export interface StateSummary {
  readonly index: number;
  readonly revision: number;
  /** The digests of the store, the leases, and the users and roles: unsigned 32-bit numbers. */
  readonly keys: number;
  readonly leases: number;
  readonly auth: number;
}

/** The answer to `GET /version`. */
export interface PeerVersion {
  readonly server: string;
  /** The cluster version, or `not_decided`. */
  readonly cluster: string;
  readonly storage: string;
  /** Set by quord, which lets an entry raise the limit of learners. */
  readonly raisesLearnersMax?: boolean;
  /** Set by quord: its quota, or `Number.MAX_SAFE_INTEGER` if it has none. */
  readonly quotaBytes?: number;
}

/** What each other member has last said about its program. */
export type PeerFeatures = ReadonlyMap<bigint, { readonly raisesLearnersMax: boolean }>;

/** Keeps `PeerFeatures` across restarts. Neither call fails: what is lost is unknown. */
export interface PeerFeaturesPort {
  read(): Promise<PeerFeatures>;
  /** Stores them in the background. */
  write(features: PeerFeatures): void;
}

/** The page file at one point in time. The image stays the same while the file goes on changing. */
export interface SnapshotImage {
  readonly sizeBytes: number;
  /** Fills the bytes with those from the offset on. */
  read(offset: number, bytes: Uint8Array): Promise<void>;
  close(): void;
}

/** Takes the page file of a snapshot that another member sends. */
export interface SnapshotSink {
  /** Resolves when more bytes can follow. The caller may then reuse the bytes. */
  write(bytes: Uint8Array): Promise<void>;
  /** All bytes were written. Resolves when the file is durable and raft has the message. */
  finish(): Promise<void>;
  /** The connection broke, or bytes are missing. Removes the file. */
  abort(): Promise<void>;
}

/**
 * Links to the other members. Its functions do not block. A message that cannot be queued is
 * dropped and reported to the inbox, and raft sends it again.
 */
export interface NetworkPort {
  /**
   * Sends messages. Those to the same member leave in one write. The bytes of entries are valid
   * only during the call. `snap` messages are not allowed.
   */
  send(messages: readonly Message[]): void;
  /**
   * Sends a `snap` message and its page file, and closes the image. Then calls
   * `PeerInbox.reportSnapshot` once, unless a later snapshot to the same member has replaced it.
   */
  sendSnapshot(message: Message, image: SnapshotImage): void;
  /** Adds a peer, or changes its URLs. */
  setPeer(id: bigint, peerUrls: readonly string[]): void;
  removePeer(id: bigint): void;
  /** Since when the peer has been connected, by `TimePort.now`; undefined: it is not connected. */
  activeSince(id: bigint): number | undefined;

  // HTTP requests to a peer. They try each of its URLs, use etcd's timeouts unless one is given,
  // and never reject.

  hashKv(peer: bigint, revision: number): Promise<PeerReply<PeerHash>>;
  /** Asks for `PeerInbox.stateSummary`. Only the member with this id answers. etcd refuses. */
  stateSummary(peer: bigint, index: number): Promise<PeerReply<StateSummary | undefined>>;
  /** Asks the leader to promote a learner. The value is the new member list as JSON. */
  promote(peer: bigint, learner: bigint, token?: string): Promise<PeerReply<string>>;
  /** Renews a lease at the leader. The value is its TTL in seconds. */
  renewLease(peer: bigint, lease: bigint, timeoutMs: number): Promise<PeerReply<number>>;
  /**
   * Renews a batch of leases at the leader. The value is empty if the leader does not support
   * batches.
   */
  renewLeases(
    peer: bigint,
    leases: readonly bigint[],
    timeoutMs: number,
  ): Promise<PeerReply<PeerTtls>>;
  timeToLive(
    peer: bigint,
    query: { readonly lease: bigint; readonly keys: boolean },
    timeoutMs: number,
  ): Promise<PeerReply<PeerLease>>;
  version(peer: bigint): Promise<PeerReply<PeerVersion>>;

  /** Gives queued messages a moment to be sent, then closes all links. */
  stop(): Promise<void>;
}

/**
 * What the links call on the member. The methods from `membersJson` on are answered by this member
 * alone. They are never forwarded, so a request cannot go in circles.
 */
export interface PeerInbox {
  readonly ids: { readonly clusterId: bigint; readonly memberId: bigint };
  /**
   * Takes a raft message of another member, and keeps its bytes. If too many messages are waiting,
   * this one is dropped, and raft sends it again.
   */
  receive(message: Message): void;
  isRemoved(id: bigint): boolean;
  /** A message to this peer was lost. */
  reportUnreachable(id: bigint): void;
  /** The process of the peer has ended: its connections broke, and new ones are refused. */
  reportGone(id: bigint): void;
  /** A peer has refused this member as a removed one. */
  reportRemoved(): void;
  reportSnapshot(id: bigint, isOk: boolean): void;
  /** A snapshot begins to arrive. Returns a failure to refuse it. */
  receiveSnapshot(message: Message): SnapshotSink | Failure;

  /** The body of `GET /members`. */
  membersJson(): string;
  version(): PeerVersion;
  /** Answered after a linearizable read; refused at once if no quorum is connected. */
  isDowngradeEnabled(): Promise<PeerReply<boolean>>;
  hashKv(revision: number): Promise<PeerReply<PeerHash>>;
  /** The summary at this index, or else at an earlier one; undefined if neither is known. */
  stateSummary(index: number): StateSummary | undefined;
  /** The position of the last entry of the log, which may be neither committed nor synced. */
  logEnd(): { readonly term: number; readonly index: number };
  /**
   * Promotes a learner for another member, which has forwarded its client's request and `token`.
   */
  promote(learner: bigint, token?: string): Promise<PeerReply<string>>;
  renewLease(lease: bigint): Promise<PeerReply<number>>;
  renewLeases(leases: readonly bigint[]): Promise<PeerReply<PeerTtls>>;
  timeToLive(query: {
    readonly lease: bigint;
    readonly keys: boolean;
  }): Promise<PeerReply<PeerLease>>;
}

export interface TimePort {
  /** Monotonic milliseconds. */
  now(): number;
  /**
   * Whether this turn of the event loop has used its time, about 4 ms. `since` is the time at which
   * the caller resumed. If it is given, the result is false until the caller has run for 2 ms,
   * which guarantees the caller a share of each turn.
   */
  turnIsSpent(since?: number): boolean;
  /** Resolves in a later turn, after others that wait. */
  nextTurn(): Promise<void>;
  /**
   * Calls `work` in a later turn, after all input that has arrived was read. If the only `purpose`
   * is to gather that input and none is likely, it may run in this turn, but never within this
   * call.
   */
  soon(work: () => void, purpose?: "gather"): void;
  sleep(ms: number): Promise<void>;
}

export interface CpuPort {
  /** Whether the event loop has lately spent most of its time waiting for a processor. */
  isStarved(): boolean;
  /** The CPU time of the event loop so far. Reading it is a system call. */
  usedMs(): number;
}

export interface BasicLogger {
  info(message: string, fields?: object): void;
  warn(message: string, fields?: object): void;
}

export interface ErrorLogger extends BasicLogger {
  error(message: string, fields?: object): void;
}

export interface FullLogger extends ErrorLogger {
  debug(message: string, fields?: object): void;
  /** Whether a level is logged. Lets callers skip building fields that would not be written. */
  isOn(level: "debug"): boolean;
}

/** Durations (`1m30s`), sizes (`2.1 GB`) and times as text, in the format of Go. */
export interface TextPort {
  duration(ms: number): string;
  bytes(count: number): string;
  /** The wall-clock time this many milliseconds ago. */
  timeAgo(ms: number): string;
}

/** Computes a SHA-256. */
export interface HashPort {
  update(bytes: Uint8Array): void;
  digest(): Uint8Array;
}

export interface Ports {
  readonly log: LogPort;
  readonly pageFile: PageFilePort;
  readonly received: ReceivedPort;
  readonly disk: DiskPort;
  /** Measures the disk of the page file. Resolves to undefined if the system does not tell. */
  readonly diskSpace: () => Promise<DiskSpace | undefined>;
  /** The memory that keys, their history and leases may take. It can change. */
  readonly storeMemoryBytesMax: () => number;
  /** Whether the members file has a line for this member now. Absent without such a file. */
  readonly isListed?: ((member: ClusterMember) => boolean) | undefined;
  /** Absent without a members file. */
  readonly peerFeatures?: PeerFeaturesPort | undefined;
  /** Creates the links to the other members. They call this member through the inbox. */
  readonly connect: (inbox: PeerInbox) => NetworkPort;
  readonly time: TimePort;
  /** Without it, the member never counts as starved. */
  readonly cpu?: CpuPort | undefined;
  /**
   * Milliseconds since 1970. This clock can jump, so it never measures waits. It gives timestamps,
   * and shows a suspension of the machine, during which `time` stands still.
   */
  readonly wallMs: () => number;
  readonly logger: FullLogger;
  readonly text: TextPort;
  readonly sha256: () => HashPort;
  /** The id for a new member. */
  readonly newMemberId: (peerUrls: readonly string[]) => bigint;
}
