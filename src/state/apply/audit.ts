import {
  api,
  decodeConfChange,
  decodeMessage,
  ENTRY_TYPE,
  type Entry,
  InternalRequest,
  REQUEST,
  type Snapshot,
  type SnapshotMeta,
  withAnyText,
} from "../../wire/proto/index.ts";
import { Db } from "../../storage/bolt/index.ts";
import type { AuthStore } from "../auth/index.ts";
import {
  carryOut,
  CLUSTER_VERSION,
  faultsOf,
  idToHex,
  isBelow,
  Members,
  MIN_PEER_VERSION,
  readChange,
  readV2Dump,
  refusalOf,
  type Roster,
  rosterAt,
  SEE_GUIDE,
  type V2Dump,
} from "../cluster/index.ts";
import { applyClusterRequest } from "./cluster-requests.ts";
import { clearPasswordIn, refuseClearPassword, Unsupported, v2Keys } from "./unsupported.ts";

/** The correct member list after the entry with this index and term. */
export interface Correction {
  readonly roster: Roster;
  readonly index: number;
  readonly term: number;
}

/** What the audit needs of the page file: members, users, and the index of its last entry. */
interface Stored {
  readonly members: Members;
  readonly auth: AuthStore;
  readonly storedIndex: number;
}

/**
 * Whether the page file may come from an older etcd, which does not rely on the member list in it
 * and may have left that list wrong.
 */
export function isOfOlderRelease({ version, storageVersion }: Members): boolean {
  return isBelow(version, CLUSTER_VERSION) || isBelow(storageVersion, CLUSTER_VERSION);
}

/**
 * Finds the members as etcd 3.5 does at its start: from a snapshot and the entries after it
 * (`cluster/roster.ts` says why). Does not change the state. The constructor and `read` throw
 * Unsupported for content that quord would lose or could not apply.
 */
export class Audit {
  /**
   * The index of the last entry that was read and sets a password without its hash, as etcd did
   * before 3.5. A new member of quord could not apply that entry. 0 if there is none.
   */
  unsendableIndex = 0;
  readonly #stored: Stored;
  readonly #learnersMax: number;
  /**
   * The members after the entries that were read. They are kept in a page file in memory that is
   * never written.
   */
  readonly #members = new Members({
    db: Db.create({ pageSize: 4096, source: { read: () => undefined } }),
  });
  readonly #request = new InternalRequest();
  readonly #deletedUsers = new Set<string>();
  readonly #isOwnSnapshot: boolean;
  #correction: Correction;

  /** A snapshot with index 0 stands for the beginning of the log. */
  constructor(stored: Stored, snapshot: Snapshot, options: { readonly learnersMax: number }) {
    this.#stored = stored;
    this.#learnersMax = options.learnersMax;
    const { meta, data } = snapshot;
    const dump = data.length === 0 ? undefined : readV2Dump(data);
    if (meta.index > 0) this.#members.setRoster(rosterOf(meta, dump, stored.members.roster()));
    this.#isOwnSnapshot = dump?.isOwn === true;
    this.#correction = this.#correctionAt(meta);
  }

  /**
   * The correct members at the last entry that the page file holds. Until `read` has got that
   * entry, the members at the snapshot.
   */
  get correction(): Correction {
    return this.#correction;
  }

  /** The members after the last entry that was read. */
  get latest(): Roster {
    return this.#members.roster();
  }

  /**
   * What is wrong with the member list in the page file, as sentences. Only differences from both
   * `correction` and `latest` count, because before 3.5 a page file may contain changes of entries
   * after its index.
   */
  get faults(): string[] {
    const stored = this.#stored.members.roster();
    const lasting = faultsOf(stored, this.latest);
    return faultsOf(stored, this.#correction.roster).filter((fault) => lasting.includes(fault));
  }

  /** Reads the next entry after the snapshot. */
  read(entry: Entry): void {
    const { index, type, data } = entry;
    if (type === ENTRY_TYPE.confChange) this.#changeMembers(entry);
    else if (data.length > 0) this.#readRequest(entry);
    if (index === this.#stored.storedIndex) this.#correction = this.#correctionAt(entry);
  }

  /**
   * The correction after this entry. Some releases leave the removed members out of their
   * snapshots, so at the page file's last entry, the ids that the page file lists as removed are
   * added. That is skipped below cluster version 3.5, where the page file may contain removals of
   * entries after its index.
   */
  #correctionAt({ index, term }: Pick<Entry, "index" | "term">): Correction {
    const { members, storedIndex } = this.#stored;
    if (index === storedIndex && !isBelow(members.version, MIN_PEER_VERSION)) {
      for (const id of members.removedIds()) {
        if (this.#members.known(id) === undefined) this.#members.remove(id);
      }
    }
    return { roster: this.latest, index, term };
  }

  #changeMembers({ index, data }: Entry): void {
    const { members, storedIndex } = this.#stored;
    const change = readChange(decodeConfChange(data));
    const wasAdded = members.known(change.id) !== undefined || members.isRemoved(change.id);
    // Earlier releases of quord took snapshots during a replay, with the member list of a later
    // entry. Checked against that list, an addition that the cluster had refused could be accepted.
    if (this.#isOwnSnapshot && index <= storedIndex && change.kind === "add" && !wasAdded) return;
    // For an entry that the page file holds already, the limit of learners may have been different
    // when it was applied. If the page file knows the member, no limit applies; otherwise the limit
    // is at most one.
    const limitThen = wasAdded ? Number.POSITIVE_INFINITY : Math.min(1, this.#learnersMax);
    const learnersMax = index > storedIndex ? this.#learnersMax : limitThen;
    const refusal = refusalOf(change, this.#members, { learnersMax });
    if (refusal === undefined) carryOut(change, this.#members);
  }

  #readRequest({ index, data }: Entry): void {
    const { field } = this.#request.decode(data);
    const body = this.#request.body.rest();
    if (field === REQUEST.v2 || field === REQUEST.clusterMemberAttrSet) {
      applyClusterRequest(this.#members, { field, body, store: false });
    }
    const clear = clearPasswordIn(field, body);
    if (clear !== undefined) this.unsendableIndex = index;
    if (index <= this.#stored.storedIndex) return;
    if (field === REQUEST.authUserDelete) {
      this.#deletedUsers.add(decodeMessage(withAnyText(api.AuthUserDeleteRequest), body).name);
    }
    if (clear !== undefined) refuseClearPassword(clear, index, (name) => this.#isUser(name));
  }

  #isUser(name: string): boolean {
    return this.#stored.auth.users.get(name) !== undefined && !this.#deletedUsers.has(name);
  }
}

function rosterOf(meta: SnapshotMeta, dump: V2Dump | undefined, stored: Roster): Roster {
  const place = `the snapshot at entry ${meta.index}`;
  const key = dump?.keys[0];
  if (key !== undefined) throw v2Keys(`${place} holds keys (such as ${key})`);
  const roster = rosterAt(meta.confState, { dump: dump ?? stored, stored });
  if (typeof roster !== "bigint") return roster;
  throw new Unsupported(
    `${place} counts member ${idToHex(roster)}, whose URL is stored nowhere. Save a backup with ` +
      `etcd, and restore it with quordutl; ${SEE_GUIDE}`,
  );
}
