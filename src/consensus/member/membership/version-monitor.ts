import { api, encodeMessage, type Failure, fail, REQUEST } from "../../../wire/proto/index.ts";
import type { State } from "../../../state/apply/index.ts";
import {
  decideClusterVersion,
  downgradeTarget,
  idToHex,
  isBelow,
  isDowngraded,
  type MemberRole,
  refusalOfDowngrade,
  SERVER_VERSION,
  shortVersion,
  versionForEntry,
  versionForPeers,
  textOfVersion,
  versionOf,
} from "../../../state/cluster/index.ts";
import type { MemoryStorage } from "../../raft/index.ts";
import type { Leadership } from "../leader/leadership.ts";
import type { ErrorLogger, NetworkPort, TimePort } from "../ports.ts";

/** How often the leader compares versions (etcd: `monitorVersionInterval`). */
const LOOK_MS = 4000;

/** Bytes of entries that are scanned in a turn before the storage version is lowered. */
const SCAN_BYTES = 1024 * 1024;

export interface VersionMonitorOptions {
  readonly memberId: bigint;
  readonly state: State;
  readonly storage: MemoryStorage;
  readonly leadership: Leadership;
  readonly network: NetworkPort;
  readonly time: TimePort;
  readonly logger: ErrorLogger;
  /** How often the leader checks whether a downgrade is complete; 0: never. */
  readonly downgradeCheckMs: number;
  readonly maxClusterVersion?: string;
  readonly roleOf: (id: bigint) => MemberRole | undefined;
  /** The index of the newest snapshot record of the log. */
  readonly snapshotIndex: () => number;
  /** Resolves to undefined when the request was applied. */
  readonly propose: (field: number, request: Uint8Array) => Promise<Failure | undefined>;
  /** Resolves to undefined when everything acknowledged before the call is applied here. */
  readonly caughtUp: () => Promise<Failure | undefined>;
  /** Runs work while no entry is being applied, and runs it again if it missed a page. */
  readonly change: (work: () => void) => Promise<void>;
  readonly spawn: (work: Promise<unknown>) => void;
  readonly every: (ms: number, work: () => void) => void;
}

/**
 * The versions of the cluster (etcd: `version.Monitor`). The leader sets the cluster version: the
 * lowest version of all members' servers, or the target of a downgrade. Each member then changes
 * its storage to that version. A downgrade is complete when all members run the older server.
 */
export class VersionMonitor {
  readonly #options: VersionMonitorOptions;
  #isLooking = false;
  #isMoving = false;
  #isEnding = false;
  #version: string;
  readonly #known = Promise.withResolvers<void>();

  constructor(options: VersionMonitorOptions) {
    this.#options = options;
    this.#version = options.state.members.version;
    if (this.#version !== "") this.#known.resolve();
  }

  start(): void {
    const { every, spawn, downgradeCheckMs } = this.#options;
    every(LOOK_MS, () => {
      this.check();
      spawn(this.#moveStorage());
    });
    if (downgradeCheckMs !== 0) every(downgradeCheckMs, () => spawn(this.#endDowngrade()));
  }

  /**
   * If this member leads, asks all members for their versions, and proposes a new cluster version
   * if one is due. Called at intervals, and when this member becomes the leader.
   */
  check(): void {
    if (!this.#isLooking) this.#options.spawn(this.#setClusterVersion());
  }

  /** Entries were applied, and may have set the cluster version. */
  applied(): void {
    const { version } = this.#options.state.members;
    if (version === this.#version) return;
    this.#version = version;
    if (version !== "") this.#known.resolve();
    this.#options.spawn(this.#moveStorage());
  }

  known(): Promise<void> {
    return this.#known.promise;
  }

  // ---- on the leader

  /** The members whose versions count. A replica may be absent for long, and nothing waits for it. */
  #counted(): bigint[] {
    const { state, roleOf } = this.#options;
    const ids = state.members.list().map(({ id }) => id);
    return ids.filter((id) => this.#isConnected(id) || roleOf(id) !== "replica");
  }

  #isConnected(id: bigint): boolean {
    const { memberId, network } = this.#options;
    return id === memberId || network.activeSince(id) !== undefined;
  }

  async #setClusterVersion(): Promise<void> {
    const { state, leadership, logger } = this.#options;
    if (!leadership.isOwn) return;
    this.#isLooking = true;
    try {
      const servers = await this.#servers();
      const { version: cluster, downgrade } = state.members;
      const target = downgrade.enabled ? downgrade.target : undefined;
      const decision = decideClusterVersion({ cluster, servers, downgrade: target });
      if (decision.kind === "set") await this.#propose(cluster, decision.version);
      if (decision.kind !== "impossible") return;
      logger.error(`Cannot downgrade from ${decision.of} to downgrade-target`, {
        "downgrade-target": target,
        [decision.of]: decision.from,
      });
      const error = "invalid downgrade target";
      logger.error("Failed to monitor cluster version", { error });
    } finally {
      this.#isLooking = false;
    }
  }

  async #propose(from: string, to: string): Promise<void> {
    const { logger, propose } = this.#options;
    const version = { "cluster-version": shortVersion(to) };
    if (from === "") logger.info("setting up initial cluster version using v3 API", version);
    else {
      const change = { from: shortVersion(from), to: shortVersion(to) };
      logger.info("updating cluster version using v3 API", change);
    }
    const request = encodeMessage(api.ClusterVersionSetRequest, { ver: to });
    const failure = await propose(REQUEST.clusterVersionSet, request);
    if (failure === undefined) logger.info("cluster version is updated", version);
    else logger.warn("failed to update cluster version", { error: failure.message });
  }

  /** The server version of each member; undefined if it is silent. Silent replicas are left out. */
  async #servers(): Promise<(string | undefined)[]> {
    const { memberId, network, logger, maxClusterVersion, roleOf } = this.#options;
    const asked = this.#counted().map(async (id) => {
      if (id === memberId) return versionForPeers(maxClusterVersion);
      const reply = await network.version(id);
      if (reply.kind === "value") {
        if (isBelow(SERVER_VERSION, reply.value.server)) {
          logger.warn("leader found higher-versioned member", {
            "local-member-version": SERVER_VERSION,
            "remote-member-id": idToHex(id),
            "remote-member-version": reply.value.server,
          });
        }
        return reply.value.server;
      }
      const error = reply.kind === "unreached" ? reply.reason : reply.failure.message;
      logger.warn("failed to get version", { "remote-member-id": idToHex(id), error });
      return roleOf(id) === "replica" ? [] : undefined;
    });
    return (await Promise.all(asked)).flat();
  }

  async #endDowngrade(): Promise<void> {
    const { state, leadership, logger, propose } = this.#options;
    const { downgrade } = state.members;
    if (this.#isEnding || !leadership.isOwn || !downgrade.enabled) return;
    this.#isEnding = true;
    try {
      if (!isDowngraded(downgrade.target, await this.#servers())) return;
      logger.info("the cluster has been downgraded", { "cluster-version": downgrade.target });
      const failure = await propose(REQUEST.downgradeInfoSet, NO_DOWNGRADE);
      if (failure !== undefined) {
        logger.warn("failed to cancel downgrade", { error: failure.message });
      }
    } finally {
      this.#isEnding = false;
    }
  }

  // ---- on each member

  /**
   * Changes the storage to the cluster version, unless the log has entries that need a newer one.
   */
  async #moveStorage(): Promise<void> {
    const { state, logger, change } = this.#options;
    const { members } = state;
    if (this.#isMoving || members.storageVersionDue === undefined) return;
    this.#isMoving = true;
    try {
      const [target, stored] = [members.storageVersionDue, members.storageVersion];
      logger.info("cluster version differs from storage version.", {
        "cluster-version": target,
        "storage-version": stored,
      });
      const needed = await this.#versionForLog();
      if (needed > versionOf(target)!) {
        const error =
          "cannot downgrade storage, WAL contains newer entries, as the target version " +
          `(${target}) is lower than the version (${textOfVersion(needed)}) detected from WAL logs`;
        const fields = { "cluster-version": target, error };
        logger.error("failed to update storage version", fields);
        return;
      }
      await change(() => {
        // The target may have changed during the wait.
        if (members.storageVersionDue === target) members.setStorageVersion(target);
      });
      if (members.storageVersion !== target) return;
      logger.info("updated storage version", { "new-storage-version": target });
      if (members.downgrade.enabled) {
        logger.info("The server is ready to downgrade", {
          "target-version": members.downgrade.target,
          "server-version": SERVER_VERSION,
        });
      }
    } finally {
      this.#isMoving = false;
    }
  }

  /** The lowest version that can read all entries after the newest snapshot record; 0: any. */
  async #versionForLog(): Promise<number> {
    const { storage, snapshotIndex, time } = this.#options;
    let needed = 0;
    for (let from = snapshotIndex() + 1; from <= storage.lastIndex; await time.nextTurn()) {
      const to = storage.lastIndex + 1;
      const entries = storage.entries({ from, to, bytesMax: SCAN_BYTES });
      // A snapshot record was made meanwhile, and the entries are gone.
      if (entries === undefined) from = storage.firstIndex;
      for (const entry of entries ?? []) {
        needed = Math.max(needed, versionForEntry(entry) ?? 0);
        from = entry.index + 1;
      }
    }
    return needed;
  }

  // ---- requests

  /** Why the cluster cannot be downgraded to a version, or undefined. */
  async refusalToDowngrade(text: string): Promise<Failure | undefined> {
    const { members } = this.#options.state;
    const target = downgradeTarget(text);
    if (target === undefined) return fail("wrongDowngradeVersionFormat");
    if (members.version === "") return fail("clusterVersionUnavailable");
    const failure = await this.#options.caughtUp();
    if (failure !== undefined) return failure;
    const now = { cluster: members.version, isDowngrading: members.downgrade.enabled };
    const refusal = refusalOfDowngrade(target, now);
    return refusal === undefined ? undefined : fail(refusal);
  }

  async enableDowngrade(text: string): Promise<Failure | undefined> {
    const { logger, propose } = this.#options;
    const refusal = await this.refusalToDowngrade(text);
    const ver = downgradeTarget(text) ?? "";
    const request = encodeMessage(api.DowngradeInfoSetRequest, { enabled: true, ver });
    const failure = refusal ?? (await propose(REQUEST.downgradeInfoSet, request));
    if (failure !== undefined) logger.warn("reject downgrade request", { error: failure.message });
    return failure;
  }

  /**
   * Ends a downgrade. Resolves to undefined if none is enabled afterwards, also if there was none.
   * etcd only logs a failure, and tells the client of success.
   */
  async cancelDowngrade(): Promise<Failure | undefined> {
    const { state, logger, propose, caughtUp } = this.#options;
    let failure = await caughtUp();
    if (failure === undefined && state.members.downgrade.enabled) {
      failure = await propose(REQUEST.downgradeInfoSet, NO_DOWNGRADE);
    }
    if (failure !== undefined) {
      logger.warn("failed to cancel downgrade", { error: failure.message });
    }
    return failure;
  }
}

const NO_DOWNGRADE = encodeMessage(api.DowngradeInfoSetRequest, { enabled: false });
