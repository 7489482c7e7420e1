import type { HolderRow } from "../../../wire/policy/index.ts";

/** `GET /api/cluster`. It succeeds even if no member answers, and then says so in its findings. */
export interface ClusterInfo {
  /** When the members were asked, in ms since 1970. */
  readonly timeMs: number;
  /** `verdict`, `findings` and `unchecked` are what `quordctl doctor -w json` prints. */
  readonly verdict: "healthy" | "warning" | "critical" | "unknown";
  readonly findings: readonly FindingInfo[];
  readonly unchecked: readonly { readonly what: string; readonly cause: string }[];
  /** When a backup last read from the cluster, in sentences. Missing if no member was asked. */
  readonly backup?: { readonly state: "read" | "none" | "unknown"; readonly text: string };
  readonly members: readonly MemberInfo[];
  readonly alarms: readonly { readonly type: string; readonly member: string }[];
  /** Missing if no member was asked. */
  readonly holders?: readonly HolderRow[];
}

export interface FindingInfo {
  readonly check: string;
  readonly level: "critical" | "warning" | "note";
  readonly title: string;
  readonly detail: string;
  /** What to do next. Commands in the text are enclosed in backticks. */
  readonly next: string;
}

export interface MemberInfo {
  readonly id: string;
  /** Empty if the member has never run. */
  readonly name: string;
  readonly endpoint: string;
  /**
   * "unknown" if the member may be running, but has not reported its status. Such a member is the
   * "leader" if the other voters say so.
   */
  readonly role: "leader" | "follower" | "learner" | "replica" | "leaderless" | "down" | "unknown";
  /** Set for a replica, also for one that is down. The lag is what the leader reports. */
  readonly replica?:
    | { readonly lagMs: number | undefined; readonly lagEntries: number | undefined }
    | undefined;
  readonly status: MemberStatus | undefined;
  readonly metrics: MemberMetrics | undefined;
}

export interface MemberStatus {
  /** The version, with the name of the program if that is known. */
  readonly version: string;
  readonly term: number;
  readonly revision: number;
  /** Writes that the leader has committed, and the member has not applied. */
  readonly lag: number | undefined;
  readonly sizeBytes: number;
  readonly usedBytes: number;
  readonly quotaBytes: number | undefined;
}

/** Figures from a member's `/metrics`. Counters and histograms count from the member's start. */
export interface MemberMetrics {
  readonly startedAtMs: number;
  readonly keys: number;
  readonly compactedRevision: number;
  readonly memoryBytes: number;
  readonly reads: number;
  readonly writes: number;
  readonly sentBytes: number;
  readonly logSyncs: Histogram;
  /** Request durations. Before etcd 3.7 this histogram has no bounds. */
  readonly requests: Histogram;
}

/** `counts` says how many of `total` took at most each of the `bounds`, which are in seconds. */
export interface Histogram {
  readonly bounds: readonly number[];
  readonly counts: readonly number[];
  readonly total: number;
}

/**
 * `GET /api/cluster/activity?depth=`: one second of `quordctl top -w json`. etcd members do not
 * report these lists.
 */
export interface ActivityInfo {
  readonly prefixes: readonly PrefixActivity[] | undefined;
  readonly watchers: readonly PrefixWatchers[];
  readonly slowRequests: readonly SlowRequest[];
}

/**
 * `prefix` is quoted if it has invisible bytes. The row with an empty `prefix` sums all prefixes
 * that are not listed.
 */
export interface PrefixActivity {
  readonly prefix: string;
  readonly reads_per_second: number;
  readonly read_bytes_per_second: number;
  readonly writes_per_second: number;
  readonly written_bytes_per_second: number;
}

export interface PrefixWatchers {
  readonly prefix: string;
  readonly watchers: number;
  readonly behind: number;
}

export interface SlowRequest {
  readonly member: string;
  readonly age_ms: number;
  readonly duration_ms: number;
  readonly method: string;
  readonly client: string;
  readonly request: string;
}

/** `GET /api/cluster/space?prefix=&from=&limit=`: the sizes of some keys of a prefix, in order. */
export interface SpaceStep {
  /**
   * The folders right below the prefix. The prefix itself stands for the keys in no such folder.
   * The last folder may go on in the next step.
   */
  readonly folders: readonly FolderSpace[];
  /** Missing after the last key. `from` and `limit` are the parameters of the next step. */
  readonly next?: { readonly from: KeyInfo; readonly limit: number; readonly keysLeft: number };
}

export interface KeyInfo {
  readonly key?: string;
  readonly keyBase64?: string;
}

export interface FolderSpace extends KeyInfo {
  readonly keys: number;
  /** The total size of the keys and their current values. */
  readonly bytes: number;
}
