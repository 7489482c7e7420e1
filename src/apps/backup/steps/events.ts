/** What goes into a step of the backup, and what comes out. Each effect names its answers. */
import type { api, Entry } from "../../../wire/proto/index.ts";
import type {
  Piece,
  RunWriter,
  SegmentFacts,
  Snapshot,
  SnapshotFacts,
  StoreError,
  Tip,
} from "../../../storage/archive/index.ts";

/** Work for the one connection to a member. */
export type MemberEffect =
  /** Both end the connection before, once its snapshot has arrived. They have no answer. */
  | { readonly kind: "connect"; readonly endpoint: string }
  | { readonly kind: "disconnect" }
  /** Both give one `batch`, or `left`. `stream` begins at an index; with 0 it has no entries. */
  | { readonly kind: "stream"; readonly fromIndex: number }
  | { readonly kind: "read" }
  /** Gives `identified` once the member is up to date, or `left`. */
  | { readonly kind: "identify" }
  /** Gives `fetched` or `fetch-failed`. */
  | { readonly kind: "fetch" }
  | { readonly kind: "discard"; readonly file: SnapshotFile };

/** Work for the destination. Each may give `store-failed` in place of its answer. */
export type StoreEffect =
  /** Gives `opened`. It fails if the destination has backups of a cluster other than this one. */
  | { readonly kind: "open"; readonly clusterId: bigint | undefined }
  /** Gives `remembered` when the destination has a record of the retention. */
  | { readonly kind: "remember" }
  /** Both give `stored`. */
  | {
      readonly kind: "put-segment";
      readonly writer: RunWriter;
      readonly entries: readonly Entry[];
      readonly facts: SegmentFacts;
    }
  | {
      readonly kind: "put-snapshot";
      readonly writer: RunWriter;
      readonly file: SnapshotFile;
      readonly facts: SnapshotFacts;
    }
  /** Gives `probed`. */
  | { readonly kind: "probe"; readonly piece: Piece }
  /** Gives `listed`. */
  | { readonly kind: "list"; readonly pieces: readonly Piece[] }
  /** Gives `pruned`. `timeline` is the one that is being written. */
  | { readonly kind: "prune"; readonly timeline: string | undefined };

/** The last effect of a backup. */
export interface End {
  readonly kind: "end";
  readonly error: Error | undefined;
}

export type Effect = MemberEffect | StoreEffect | End;

export type Event =
  /** The first event, and the one for `Step.wakeMs`. */
  | { readonly kind: "tick" }
  | { readonly kind: "stop" }
  /** From now on, new runs are encrypted with this key. */
  | { readonly kind: "key-changed"; readonly keyId: string }
  | { readonly kind: "batch"; readonly batch: Batch }
  | { readonly kind: "identified"; readonly clusterId: bigint }
  | { readonly kind: "left"; readonly failure: Failure }
  | { readonly kind: "fetched"; readonly file: SnapshotFile }
  | { readonly kind: "fetch-failed"; readonly failure: Failure }
  | { readonly kind: "opened"; readonly found: Found }
  | { readonly kind: "remembered" }
  | { readonly kind: "stored"; readonly piece: Piece }
  | { readonly kind: "probed"; readonly isThere: boolean }
  | { readonly kind: "listed"; readonly listing: Listing }
  | { readonly kind: "pruned"; readonly error?: Error; readonly refusal?: Error | undefined }
  | { readonly kind: "store-failed"; readonly effect: StoreEffect; readonly error: StoreError };

/** One response of a member. `proto/quordpb/backup.proto` explains the fields. */
export interface Batch extends Pick<api.EntriesResponse, "revision" | "confirmedIndex"> {
  readonly clusterId: bigint;
  readonly settings: api.ReplaySettings;
  readonly entries: readonly Entry[];
}

/**
 * Why a member is left.
 *
 * - `no-log`: it is etcd, or a quord from before backups
 * - `log-lost`: its log does not go on from the last entry of the backup
 * - `denied`: it does not accept the user
 * - `failed`: another member or a later attempt may do better
 */
export interface Failure {
  readonly kind: "no-log" | "log-lost" | "denied" | "failed";
  readonly text: string;
}

/** A snapshot that has arrived from a member. */
export interface SnapshotFile {
  readonly index: number;
  readonly revision: number;
  /** When its first bytes arrived, in milliseconds since 1970. It has no later write. */
  readonly timeMs: number;
  /** Each call begins at the first byte. */
  chunks(): AsyncIterable<Uint8Array>;
  close(): Promise<void>;
}

/** What earlier runs have left. */
export interface Found {
  readonly clusterId: bigint | undefined;
  /** Undefined for an empty destination. */
  readonly newest: Newest | undefined;
}

/** The timeline that was written last. */
export interface Newest {
  readonly lastMs: number;
  readonly lastRevision: number;
  /** What a restore of its latest state reads: a snapshot and segments. Empty with a `loss`. */
  readonly needed: readonly Piece[];
  /** Why its latest state cannot be restored. */
  readonly loss: string | undefined;
  /** Undefined if the timeline cannot be continued. */
  readonly tip: Tip | undefined;
  /** The last times of the other timelines. */
  readonly othersMs: readonly number[];
}

export interface Listing {
  /** A sentence for each object that is missing or too short. */
  readonly losses: readonly string[];
  /** With losses, the newest snapshot of their timeline. Another process may have stored it. */
  readonly snapshot: Snapshot | undefined;
}
