import type { Failure } from "../../../wire/proto/index.ts";
import type { MemberChange } from "../../../state/apply/index.ts";
import {
  attributesText,
  type Change,
  idToHex,
  type ClusterMember,
  type Members,
  shortVersion,
  stepsUp,
  textOfVoid,
  UNNAMED_STORAGE_VERSION,
} from "../../../state/cluster/index.ts";
import type { ErrorLogger } from "../ports.ts";

export interface ClusterLoggerOptions {
  readonly ids: { readonly clusterId: bigint; readonly memberId: bigint };
  readonly members: Members;
  readonly logger: ErrorLogger;
}

/**
 * Log lines about the members and the version of the cluster. Their texts are those of etcd's
 * `RaftCluster`.
 */
export class ClusterLogger {
  readonly #members: Members;
  readonly #logger: ErrorLogger;
  readonly #ids: { readonly "cluster-id": string; readonly "local-member-id": string };
  #version = "";
  #storageVersion = "";

  constructor({ ids, members, logger }: ClusterLoggerOptions) {
    this.#members = members;
    this.#logger = logger;
    const [clusterId, memberId] = [idToHex(ids.clusterId), idToHex(ids.memberId)];
    this.#ids = { "cluster-id": clusterId, "local-member-id": memberId };
  }

  /** The members and the version were read from a page file: at the start, or from a snapshot. */
  recovered(): void {
    const { version, storageVersion } = this.#members;
    if (version !== "") this.#enabled(version);
    for (const member of this.#members.allKnown()) {
      this.#logger.info("recovered/added member from store", {
        ...this.#ids,
        ...about("recovered-remote-peer", member),
      });
    }
    if (version !== "") {
      const fields = { "cluster-version": shortVersion(version) };
      this.#logger.info("set cluster version from store", fields);
    }
    this.#version = version;
    this.#storageVersion = storageVersion;
  }

  /** A change of the members was applied. */
  changed({ change, error, isReplayed, set, removed }: MemberChange): void {
    if (isReplayed) this.#replayed(change);
    else if (error !== undefined) {
      const isRemoved = this.#members.isRemoved(change.id);
      const fields = { shouldApplyV3: true, error: textOfVoid(error, { isRemoved }) };
      this.#logger.error("Validation on configuration change failed", fields);
    } else if (removed !== undefined) {
      const fields = about("removed-remote-peer", removed);
      this.#logger.info("removed member", { ...this.#ids, ...fields });
    } else if (change.kind === "promote") {
      const fields = { "promoted-member-id": idToHex(change.id) };
      this.#logger.info("promote member", { ...this.#ids, ...fields });
    } else {
      const [message, prefix] = CHANGE_MESSAGES[change.kind === "add" ? "add" : "update"];
      this.#logger.info(message, { ...this.#ids, ...about(prefix, set!) });
    }
  }

  /** Logs a replayed entry whose change the page file contained already. */
  #replayed(change: Change): void {
    const isGone = change.kind === "update" && this.#members.known(change.id) === undefined;
    const message = isGone ? GONE : IGNORED[change.kind];
    const fields = (() => {
      switch (change.kind) {
        case "add":
          return about("added-peer", change.member);
        case "remove":
          return { "removed-remote-peer-id": idToHex(change.id) };
        case "promote":
          return {};
        case "update": {
          const { id, peerUrls } = change;
          return about("updated-remote-peer", { id, peerUrls, isLearner: false });
        }
      }
    })();
    const more = isGone ? { "should-apply-v3": false } : {};
    this.#logger.info(message, { ...this.#ids, ...fields, ...more });
  }

  /** Entries were applied, and may have set a version. */
  applied(): void {
    const { version, storageVersion } = this.#members;
    if (this.#version !== version) this.#versionSet();
    this.#version = version;
    this.#storageVersion = storageVersion;
  }

  #versionSet(): void {
    const { version } = this.#members;
    const [from, to] = [this.#version, version].map(shortVersion);
    if (this.#version === "") {
      this.#logger.info("set initial cluster version", { ...this.#ids, "cluster-version": to });
    } else this.#logger.info("updated cluster version", { ...this.#ids, from, to });
    this.#enabled(version);
    this.#storageFollowed();
  }

  /** Logs each step by which the storage version has risen together with the cluster version. */
  #storageFollowed(): void {
    const { version, storageVersion } = this.#members;
    const before = this.#storageVersion || UNNAMED_STORAGE_VERSION;
    const steps = stepsUp(before, storageVersion);
    if (steps.length === 0) return;
    this.#logger.info("cluster version differs from storage version.", {
      "cluster-version": version,
      "storage-version": before,
    });
    for (const step of steps) {
      this.#logger.info("updated storage version", { "new-storage-version": step });
    }
  }

  /** This member published its name and client URLs, or could not. */
  published(
    said: {
      readonly attributes: Pick<ClusterMember, "name" | "clientUrls">;
      readonly timeout: string;
    },
    failure: Failure | undefined,
  ): void {
    const who = {
      "local-member-id": this.#ids["local-member-id"],
      "local-member-attributes": attributesText(said.attributes),
    };
    const timeout = { "publish-timeout": said.timeout };
    if (failure === undefined) {
      const cluster = { "cluster-id": this.#ids["cluster-id"] };
      const fields = { ...who, ...cluster, ...timeout };
      this.#logger.info("published local member to cluster through raft", fields);
    } else {
      const fields = { ...who, ...timeout, error: failure.message };
      this.#logger.warn("failed to publish local member to cluster through raft", fields);
    }
  }

  #enabled(version: string): void {
    const fields = { "cluster-version": shortVersion(version) };
    this.#logger.info("enabled capabilities for version", fields);
  }
}

/** For each kind of change: the log message, and the prefix of the names of its fields. */
const CHANGE_MESSAGES = {
  add: ["added member", "added-peer"],
  update: ["updated member", "updated-remote-peer"],
} as const;

/** For an update of a member that a later entry removed. */
const GONE = "Skipped updating non-existent member in v2store";

const IGNORED: Readonly<Record<Change["kind"], string>> = {
  add: "ignore already added member",
  promote: "ignore already promoted member",
  update: "ignored already updated member",
  remove: "ignore already removed member",
};

function about(
  prefix: string,
  { id, peerUrls, isLearner }: Pick<ClusterMember, "id" | "peerUrls" | "isLearner">,
): object {
  const urls = prefix === "added-peer" ? "added-peer-peer-urls" : `${prefix}-urls`;
  return { [`${prefix}-id`]: idToHex(id), [urls]: peerUrls, [`${prefix}-is-learner`]: isLearner };
}
