import { formatDuration, systemErrorText } from "../../common/base/index.ts";
import type { Logger } from "../../common/observe/index.ts";
import { sleep } from "../../common/timers/index.ts";
import { describeError, StatusError } from "../../client/core/index.ts";
import { type Archive, ArchiveError, StoreError } from "../../storage/archive/index.ts";
import { Destination } from "./destination.ts";
import { Follower, type FollowerOptions } from "./follower.ts";
import { type Access, Link, LogLost, NoLog } from "./link.ts";
import { SnapshotsOnly } from "./snapshots-only.ts";
import { Status } from "./status.ts";

/** Pauses after rounds in which no member has served. A new attempt may cost a whole snapshot. */
const PAUSE_MS = { first: 100, toContinue: 500, toBegin: 10_000 };
/** `--once` gives up after so many such rounds. */
const ROUNDS_MAX = 3;
/** While only some members have said that they send no log, the others are asked again. */
const ASK_AGAIN_MS = 10_000;

export interface BackupOptions
  extends Pick<FollowerOptions, "uploadIntervalMs" | "snapshotIntervalMs" | "tempDir" | "isOnce"> {
  readonly endpoints: readonly string[];
  readonly access: Access;
  readonly archive: Archive;
  readonly retentionMs: number;
  readonly logger: Logger;
}

/** Finds a member whose log goes on from the backup, and begins a timeline if there is none. */
export class Backup {
  readonly status: Status;
  readonly #options: BackupOptions;
  readonly #parts: FollowerOptions;
  readonly #stopping = new AbortController();
  readonly #failed = Promise.withResolvers<never>();
  /** The next one to ask stands first. */
  readonly #endpoints: string[];
  /** The last failure of each endpoint, which the log has already. */
  readonly #failures = new Map<string, string>();
  #clusterId: bigint | undefined;
  #follower: Follower;
  #snapshots: SnapshotsOnly;
  /** Whether a member has ever accepted the user. Until then a denial is a wrong setting. */
  #hasAccess = false;

  constructor(options: BackupOptions) {
    this.#options = options;
    this.#endpoints = [...options.endpoints];
    const status = (this.status = new Status(options));
    this.#parts = {
      ...options,
      status,
      destination: new Destination({ ...options, status }),
      checkCluster: (id) => this.#checkCluster(id),
      fail: this.#failed.reject,
    };
    this.#follower = new Follower(this.#parts);
    this.#snapshots = new SnapshotsOnly(this.#parts, undefined);
  }

  /** Resolves after `stop`, or with `isOnce` when all is stored. Rejects if a setting is wrong. */
  run(): Promise<void> {
    return Promise.race([this.#run(), this.#failed.promise]).finally(() => this.stop());
  }

  /** Leaves the cluster. `run` resolves when the entries in memory are stored. */
  stop(): void {
    this.#stopping.abort(new Error("the backup is stopping"));
  }

  async #run(): Promise<void> {
    const { destination, isOnce } = this.#parts;
    const { clusterId, tip, snapshot } = await destination.read();
    this.#clusterId = clusterId;
    this.#follower = new Follower(this.#parts, tip && snapshot && { tip, snapshot });
    this.#snapshots = new SnapshotsOnly(this.#parts, snapshot);
    try {
      await this.#rounds();
    } finally {
      await this.#follower.close();
    }
    if (isOnce) await destination.prune();
  }

  async #rounds(): Promise<void> {
    const { isOnce } = this.#options;
    const { signal } = this.#stopping;
    for (let failed = 0; !signal.aborted; ) {
      const outcome = await this.#round();
      if (outcome === "done" && isOnce) return;
      failed = outcome === "failed" || isOnce ? failed + 1 : 0;
      if (isOnce && failed > ROUNDS_MAX) {
        const reasons = [...this.#failures].map(([endpoint, text]) => `\n  ${endpoint}: ${text}`);
        throw new Error(`no member could be backed up:${reasons.join("")}`);
      }
      const mostMs = this.#follower.hasBegun ? PAUSE_MS.toContinue : PAUSE_MS.toBegin;
      await sleep(Math.min(PAUSE_MS.first * 2 ** failed, mostMs), signal);
    }
  }

  /** Asks the members in turn, and stays with the first one that sends its log. */
  async #round(): Promise<"done" | "again" | "failed"> {
    const withoutLog: string[] = [];
    let lost: LogLost | undefined;
    for (let left = this.#endpoints.length; left > 0; left--) {
      const endpoint = this.#endpoints.shift()!;
      this.#endpoints.push(endpoint);
      const error = await this.#with(endpoint, (link) => this.#follower.follow(link));
      if (error === undefined) return "done";
      if (this.#follower.hasFollowed || this.#stopping.signal.aborted) return "again";
      if (error instanceof NoLog) withoutLog.push(endpoint);
      if (error instanceof LogLost) lost = error;
    }
    if (lost === undefined) return this.#takeSnapshot(withoutLog);
    this.status.gaps++;
    const what = "the log does not go on from the backup; a new timeline begins with a snapshot";
    this.#options.logger.warn(what, { reason: lost });
    await this.#follower.close();
    this.#follower = new Follower(this.#parts);
    return "again";
  }

  async #takeSnapshot(endpoints: readonly string[]): Promise<"done" | "failed"> {
    if (endpoints.length === 0) return "failed";
    const { snapshotIntervalMs, logger, isOnce } = this.#options;
    const isSure = endpoints.length === this.#endpoints.length;
    if (!this.status.isSnapshotsOnly && (isSure || !this.#follower.hasBegun)) {
      this.status.isSnapshotsOnly = true;
      const what = "these servers do not send their log, as etcd does not";
      const every = isOnce ? undefined : formatDuration(snapshotIntervalMs);
      logger.warn(`${what}: the backup has snapshots, and nothing between them`, { every });
    }
    let isDue = this.#snapshots.dueInMs === 0;
    for (const endpoint of endpoints) {
      isDue &&= (await this.#with(endpoint, (link) => this.#snapshots.take(link))) !== undefined;
    }
    if (isDue) return "failed";
    const mostMs = isSure ? Infinity : ASK_AGAIN_MS;
    await sleep(Math.min(this.#snapshots.dueInMs, mostMs), this.#stopping.signal);
    return "done";
  }

  /** Resolves to the error of `work`, if another member or a later attempt may do better. */
  async #with(endpoint: string, work: (link: Link) => Promise<void>): Promise<Error | undefined> {
    const link = new Link(endpoint, this.#options.access, this.#stopping.signal);
    try {
      await work(link);
      return undefined;
    } catch (error) {
      if (error instanceof ArchiveError || error instanceof StoreError) throw error;
      this.#note(endpoint, error as Error);
      return error as Error;
    } finally {
      link.close();
    }
  }

  #note(endpoint: string, error: Error): void {
    const { logger } = this.#options;
    if (this.status.isFollowing) this.#failures.clear();
    this.status.isFollowing = false;
    if (error instanceof NoLog || this.#stopping.signal.aborted) return;
    const text = error instanceof StatusError ? describeError(error) : systemErrorText(error);
    if (!this.#hasAccess && isDenial(error)) {
      throw new Error(`${endpoint}: ${text}; a backup needs a user with the role root (--user)`);
    }
    this.status.problems.set("cluster", `${endpoint}: ${text}`);
    if (this.#failures.get(endpoint) !== text)
      logger.warn("leaving a member", { endpoint, error: text });
    this.#failures.set(endpoint, text);
  }

  async #checkCluster(id: bigint): Promise<void> {
    this.#hasAccess = true;
    if (id !== (this.#clusterId ??= id)) await this.#parts.destination.read(id);
    this.#clusterId = id;
  }
}

function isDenial(error: Error): boolean {
  const names = ["authFailed", "permissionDenied", "userEmpty"] as const;
  return error instanceof StatusError && names.some((name) => error.is(name));
}
