import { assert, bytesToText, EMPTY_BYTES, textToBytes } from "../../common/base/index.ts";
import type { Bucket, Db } from "../../storage/bolt/index.ts";
import { idFromHex, idToHex, type ClusterMember, memberFromJson, memberToJson } from "./member.ts";
import type { Roster } from "./roster.ts";
import { isStored, MIN_CLUSTER_VERSION, UNNAMED_STORAGE_VERSION, versionOf } from "./versions.ts";

export interface MembersOptions {
  readonly db: Db;
}

/** A downgrade of the cluster. The target is a version such as `3.6.0`. */
export interface Downgrade {
  readonly enabled: boolean;
  readonly target: string;
}

interface Buckets {
  readonly members: Bucket;
  readonly removed: Bucket;
  readonly cluster: Bucket;
  readonly meta: Bucket;
}

const CLUSTER_VERSION_KEY = textToBytes("clusterVersion");
const DOWNGRADE_KEY = textToBytes("downgrade");
const STORAGE_VERSION_KEY = textToBytes("storageVersion");
const TERM_KEY = textToBytes("term");

/**
 * The replicated member list, and the versions of cluster and storage: in memory and in the page
 * file. Only the module `apply` changes them. A change that throws PageMiss has changed nothing in
 * memory, and can be repeated.
 */
export class Members {
  #buckets: Buckets;
  #members = new Map<bigint, ClusterMember>();
  #removed = new Set<bigint>();
  /**
   * Members that a new server knows from its start, before its log has added them (`expect`). A
   * member leaves this map when the log adds or removes it.
   */
  #expected = new Map<bigint, ClusterMember>();
  #version = "";
  #storageVersion = "";
  #downgrade: Downgrade = { enabled: false, target: "" };

  constructor({ db }: MembersOptions) {
    this.#buckets = {
      members: db.bucket("members"),
      removed: db.bucket("members_removed"),
      cluster: db.bucket("cluster"),
      meta: db.bucket("meta"),
    };
  }

  restore(): void {
    const buckets = this.#buckets;
    const members = buckets.members.cursor();
    for (let found = members.first(); found; found = members.next()) {
      // Releases before 3.7 store the id only in the key.
      const id = idFromHex(bytesToText(members.key));
      const member = memberFromJson(bytesToText(members.value));
      // With a damaged id, raft would wait for a voter that does not exist.
      if (member.id !== 0n && member.id !== id) {
        throw new SyntaxError(`member ${idToHex(member.id)} is stored under the id ${idToHex(id)}`);
      }
      this.#members.set(id, { ...member, id });
    }
    const removed = buckets.removed.cursor();
    for (let found = removed.first(); found; found = removed.next()) {
      this.#removed.add(idFromHex(bytesToText(removed.key)));
    }
    this.#version = textAt(buckets.cluster, CLUSTER_VERSION_KEY);
    this.#storageVersion = textAt(buckets.meta, STORAGE_VERSION_KEY);
    const hasTerm = buckets.meta.get(TERM_KEY)?.some((byte) => byte !== 0) === true;
    if (this.#storageVersion === "" && hasTerm) this.#storageVersion = UNNAMED_STORAGE_VERSION;
    const downgrade = textAt(buckets.cluster, DOWNGRADE_KEY);
    if (downgrade !== "") this.#downgrade = downgradeFromJson(downgrade);
  }

  /** Replaces the content by that of `other`, which must not be used afterwards. */
  replaceWith(other: Members): void {
    this.#buckets = other.#buckets;
    this.#members = other.#members;
    this.#removed = other.#removed;
    this.#expected = other.#expected;
    this.#version = other.#version;
    this.#storageVersion = other.#storageVersion;
    this.#downgrade = other.#downgrade;
  }

  // ---- members

  /** Finds a member in the replicated list, else among the expected members. */
  get(id: bigint): ClusterMember | undefined {
    return this.#members.get(id) ?? this.#expected.get(id);
  }

  isRemoved(id: bigint): boolean {
    return this.#removed.has(id);
  }

  /** The length of `list`. */
  get size(): number {
    return this.#members.size + this.#expected.size;
  }

  /** All members, expected ones included, in ascending order of id. */
  list(): ClusterMember[] {
    return ascending([...this.#members.values(), ...this.#expected.values()]);
  }

  /** Whether `list` has a voter with another id. */
  hasVoterBesides(id: bigint): boolean {
    const isOther = (member: ClusterMember): boolean => member.id !== id && !member.isLearner;
    for (const member of this.#members.values()) if (isOther(member)) return true;
    return this.#expected.size > 0 && [...this.#expected.values()].some(isOther);
  }

  /**
   * Finds a member in the replicated list. Unlike `get`, ignores members that are only expected.
   */
  known(id: bigint): ClusterMember | undefined {
    return this.#members.get(id);
  }

  allKnown(): ClusterMember[] {
    return ascending([...this.#members.values()]);
  }

  /** Ids of removed members, ascending. They can never join again. */
  removedIds(): bigint[] {
    return [...this.#removed].sort((a, b) => (a < b ? -1 : 1));
  }

  roster(): Roster {
    return { members: this.allKnown(), removedIds: this.removedIds() };
  }

  /** Replaces the members and the removed ids. After PageMiss, a second call does the rest. */
  setRoster({ members, removedIds }: Roster): void {
    for (const id of this.#members.keys()) {
      if (members.some((member) => member.id === id)) continue;
      this.#buckets.members.delete(textToBytes(idToHex(id)));
      this.#members.delete(id);
    }
    for (const id of this.#removed) {
      if (removedIds.includes(id)) continue;
      this.#buckets.removed.delete(textToBytes(idToHex(id)));
      this.#removed.delete(id);
    }
    for (const id of removedIds) if (!this.#removed.has(id)) this.remove(id);
    for (const member of members) this.#put(member);
  }

  /**
   * Adds the members that a new server found at its start (see `server/bootstrap`). The server has
   * to connect to them before its own log contains them.
   */
  expect(members: readonly ClusterMember[]): void {
    for (const member of members) {
      if (!this.#members.has(member.id)) this.#expected.set(member.id, member);
    }
  }

  add(member: ClusterMember): ClusterMember {
    return this.#put(member);
  }

  promote(id: bigint): ClusterMember {
    return this.#put({ ...this.#existing(id), isLearner: false });
  }

  setPeerUrls(id: bigint, peerUrls: readonly string[]): ClusterMember {
    return this.#put({ ...this.#existing(id), peerUrls });
  }

  remove(id: bigint): void {
    const key = textToBytes(idToHex(id));
    this.#buckets.removed.put(key, textToBytes("removed"));
    this.#buckets.members.delete(key);
    this.#members.delete(id);
    this.#expected.delete(id);
    this.#removed.add(id);
  }

  /**
   * Sets the name and client URLs that a member publishes when it has started. Does nothing if the
   * member is not in the replicated list. Without `store`, only the list in memory changes.
   */
  setAttributes(
    id: bigint,
    attributes: { name: string; clientUrls: readonly string[] },
    options: { store: boolean },
  ): void {
    const member = this.#members.get(id);
    if (member === undefined) return;
    const updated = { ...member, ...attributes };
    if (options.store) this.#put(updated);
    else this.#members.set(id, updated);
  }

  #existing(id: bigint): ClusterMember {
    const member = this.#members.get(id);
    assert(member !== undefined, "the member exists");
    return member;
  }

  #put(member: ClusterMember): ClusterMember {
    assert(member.id !== 0n, "a stored member has an id");
    const json = memberToJson(member);
    this.#buckets.members.put(textToBytes(idToHex(member.id)), textToBytes(json));
    this.#members.set(member.id, member);
    this.#expected.delete(member.id);
    return member;
  }

  // ---- versions

  get downgrade(): Downgrade {
    return this.#downgrade;
  }

  setDowngrade(downgrade: Downgrade, options: { store: boolean }): void {
    const json = `{"target-version":"${downgrade.target}","enabled":${downgrade.enabled}}`;
    if (options.store) this.#buckets.cluster.put(DOWNGRADE_KEY, textToBytes(json));
    this.#downgrade = downgrade;
  }

  /** The cluster version, such as `3.7.0`. Empty until the leader has set it. */
  get version(): string {
    return this.#version;
  }

  /**
   * The storage version of the page file. A file that names none has version 3.5.0 if it stores a
   * term; otherwise the version is empty.
   */
  get storageVersion(): string {
    return this.#storageVersion;
  }

  /**
   * Sets the cluster version; without `store`, only in memory. With `store`, a version above the
   * storage version raises that too, except for 3.0.0, the placeholder of a new cluster. This
   * method never lowers the storage version: `storageVersionDue` tells when that is due.
   */
  setVersion(version: string, options: { store: boolean }): void {
    if (options.store) this.#buckets.cluster.put(CLUSTER_VERSION_KEY, textToBytes(version));
    this.#version = version;
    const due = this.storageVersionDue;
    const isHigher = versionOf(due ?? "")! > (versionOf(this.#storageVersion) ?? 0);
    if (options.store && due !== undefined && isHigher) this.setStorageVersion(due);
  }

  /**
   * The version to which the storage version should change: the cluster version. Undefined if the
   * two are equal, or if the cluster version is not decided yet (empty or 3.0.0). The caller may
   * lower the storage version only when no log entry needs the higher one (etcd:
   * `UpdateStorageVersionIfNeeded`).
   */
  get storageVersionDue(): string | undefined {
    const version = versionOf(this.#version);
    const isDecided = version !== undefined && this.#version !== MIN_CLUSTER_VERSION;
    return isDecided && version !== versionOf(this.#storageVersion) ? this.#version : undefined;
  }

  setStorageVersion(version: string): void {
    const { meta } = this.#buckets;
    if (isStored(version)) meta.put(STORAGE_VERSION_KEY, textToBytes(version));
    else meta.delete(STORAGE_VERSION_KEY);
    this.#storageVersion = version;
  }
}

function ascending(members: ClusterMember[]): ClusterMember[] {
  return members.sort((a, b) => (a.id < b.id ? -1 : 1));
}

function textAt(bucket: Bucket, key: Uint8Array): string {
  return bytesToText(bucket.get(key) ?? EMPTY_BYTES);
}

function downgradeFromJson(text: string): Downgrade {
  const json = JSON.parse(text) as { "target-version"?: string; enabled?: boolean };
  return { enabled: json.enabled === true, target: json["target-version"] ?? "" };
}
