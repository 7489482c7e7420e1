import {
  andThen,
  assert,
  asSlices,
  type Eager,
  EMPTY_BYTES,
  keyToBytes,
  retry,
  retryIfMissed,
  type Slices,
} from "../../common/base/index.ts";
import {
  api,
  type ConfState,
  decodeConfChange,
  decodeMessage,
  encodeMessage,
  type ConfChange,
  ENTRY_TYPE,
  type Entry,
  InternalRequest,
  REQUEST,
  type Reader,
  Writer,
} from "../../wire/proto/index.ts";
import type { Db } from "../../storage/bolt/index.ts";
import { type ChangeList, type Store, type WriteTxn } from "../../storage/mvcc/index.ts";
import type { AuthStore, ChangeLogger } from "../auth/index.ts";
import { type Members, versionOf } from "../cluster/index.ts";
import { Holdings } from "../holdings/index.ts";
import type { Lessor } from "../lease/index.ts";
import { Times, TIMES_BUCKET } from "../times/index.ts";
import { Alarms } from "./alarms.ts";
import { type Applied, NO_SPACE, NOTHING, refuse } from "./applied.ts";
import { AuthRequests } from "./auth-requests.ts";
import { applyClusterRequest } from "./cluster-requests.ts";
import { checkExact } from "./exact-revisions.ts";
import { changeMembers, type MemberChange } from "./member-change.ts";
import type { Correction } from "./audit.ts";
import { originOf } from "./origin.ts";
import { PermissionCheck } from "./permissions.ts";
import { LEASE_COST, Quota } from "./quota.ts";
import { Replies } from "./replies.ts";
import { StoredPosition } from "./stored-position.ts";
import { readQuota, storeQuota } from "./stored-quota.ts";
import { Unsupported } from "./unsupported.ts";
import { applyWrite } from "./write.ts";

/** The requests of this member whose clients wait for an answer. */
export interface WaitingClients {
  has(member: number, sequence: number): boolean;
}

/** Monotonic milliseconds. Only lease expiry uses them, which is not replicated. */
export type Clock = () => number;

export interface StateOptions {
  readonly db: Db;
  readonly store: Store;
  readonly lessor: Lessor;
  readonly members: Members;
  readonly auth: AuthStore;
  readonly logger: ChangeLogger;
  readonly ids: { readonly clusterId: bigint; readonly memberId: bigint };
  readonly clock: Clock;
  /**
   * The configured size limit of the page file, see `Quota`. It only affects answers, never the
   * state.
   */
  readonly quotaBytes: number;
  /** `--compact-on-low-space`. Like the quota, it only affects answers. */
  readonly compactsOnLowSpace?: boolean;
  /** `--fair-shares`; off by default. Members may differ in it, see `Holdings`. */
  readonly hasFairShares?: boolean;
  /** Whether lease checkpoints are stored even below cluster version 3.6. */
  readonly persistCheckpoints: boolean;
  /**
   * How many learners are allowed. It decides about membership changes, so all members need the
   * same value.
   */
  readonly learnersMax: number;
  /**
   * Called after each transaction that has changed a key, with its changes. The list is valid only
   * during the call.
   */
  readonly onRevision: (changes: ChangeList) => void;
}

/** Keys of a revoked lease that are deleted in one slice. */
const DELETED_IN_A_SLICE = 200;

/** From this cluster version on, all members store lease checkpoints. */
const CHECKPOINTS_PERSIST_VERSION = "3.6.0";

/**
 * Requests that are refused while the CORRUPT alarm is raised (etcd: `corrupt.go`). Other requests
 * are applied in spite of the alarm, unless their handler has refused to propose them.
 */
const CORRUPT_REFUSES: ReadonlySet<number> = new Set([
  REQUEST.range,
  REQUEST.put,
  REQUEST.deleteRange,
  REQUEST.txn,
  REQUEST.compaction,
  REQUEST.leaseGrant,
  REQUEST.leaseRevoke,
]);

/**
 * The replicated state machine. `apply` takes the committed entries in order and skips what the
 * page file already has. The position of the last applied entry is stored in the same commit as its
 * data.
 */
export class State {
  readonly store: Store;
  readonly lessor: Lessor;
  readonly members: Members;
  readonly auth: AuthStore;
  readonly alarms: Alarms;
  readonly quota: Quota;
  readonly settings: Pick<
    StateOptions,
    "learnersMax" | "persistCheckpoints" | "compactsOnLowSpace"
  >;
  readonly times: Times;
  readonly holdings: Holdings;
  /** The request that is being applied, or was applied last. */
  readonly request = new InternalRequest();
  /** Index and term of the last completely applied entry. */
  appliedIndex = 0;
  appliedTerm = 0;
  /**
   * Counts the empty entries that do not begin a term. A leader of etcd logs one in place of a
   * change of the members that arrives before the leader has applied the previous change.
   */
  ignoredChanges = 0;
  /** Whether the log needs a snapshot soon, because the cluster version went down. */
  wantsSnapshot = false;
  readonly #db: Db;
  readonly #stored: StoredPosition;
  readonly #clock: Clock;
  readonly #onRevision: (changes: ChangeList) => void;
  readonly #replies: Replies;
  readonly #authRequests: AuthRequests;

  constructor(options: StateOptions) {
    this.store = options.store;
    this.lessor = options.lessor;
    this.members = options.members;
    this.auth = options.auth;
    this.#authRequests = new AuthRequests(options.auth, options.logger);
    this.alarms = new Alarms(options.db.bucket("alarm"));
    const free = options.compactsOnLowSpace ? options.db : undefined;
    this.quota = new Quota(options.db, options.quotaBytes, free);
    this.#db = options.db;
    this.times = new Times(options.db.bucket(TIMES_BUCKET), options.store);
    this.holdings = new Holdings(options, this);
    this.settings = options;
    this.#stored = new StoredPosition(options.db.bucket("meta"));
    this.#clock = options.clock;
    this.#onRevision = options.onRevision;
    this.#replies = new Replies(options.ids);
  }

  /** Reads the alarms and the position from the page file. The caller restores the other parts. */
  restore(): void {
    this.alarms.restore();
    this.#stored.restore();
    if (this.settings.compactsOnLowSpace) this.quota.earlierBytes = readQuota(this.#db, this);
    this.appliedTerm = this.#stored.term;
  }

  /** After `restore`, corrects the member list that an older etcd left. Retry after PageMiss. */
  correct(correction: Correction): void {
    this.members.setRoster(correction.roster);
    this.#stored.correct(correction);
  }

  /**
   * Replaces the content by that of `other`, which must not be used afterwards. The page file of
   * `other` must hold all entries up to `position`. The caller must call `Db.replaceWith`, too. The
   * returned function says whether unfinished reads still use the old store.
   */
  replaceWith(
    other: State,
    position: { readonly index: number; readonly term: number },
  ): () => boolean {
    assert(position.index > this.appliedIndex, "the state goes forward");
    assert(other.#stored.index >= position.index, "the page file holds the state");
    const isRead = this.store.replaceWith(other.store);
    this.lessor.replaceWith(other.lessor);
    this.members.replaceWith(other.members);
    this.auth.replaceWith(other.auth);
    this.alarms.replaceWith(other.alarms);
    this.times.replaceWith(other.times);
    this.holdings.replaceWith(other.holdings);
    this.quota.earlierBytes = Math.max(this.quota.earlierBytes, other.quota.earlierBytes);
    this.#stored.replaceWith(other.#stored);
    this.appliedIndex = position.index;
    this.appliedTerm = position.term;
    return isRead;
  }

  /** Index of the last entry that the page file holds. */
  get storedIndex(): number {
    return this.#stored.index;
  }

  get storedTerm(): number {
    return this.#stored.term;
  }

  /** Whether entries were applied that the page file does not hold yet. */
  get hasUnstoredIndex(): boolean {
    return this.appliedIndex > this.#stored.index;
  }

  /**
   * Applies a committed normal entry: at once or, when it takes long or misses a page, in slices. A
   * write skips its reads when no client of this member waits for the answer. `request` has the id
   * of the entry's proposer until the next call.
   */
  apply(entry: Entry, waiting: WaitingClients): Eager<Applied> {
    assert(entry.type === ENTRY_TYPE.normal, "a normal entry");
    assert(entry.index > this.appliedIndex, "entries are applied once, in order");
    return andThen(this.#applyRequest(entry, waiting), (applied) => this.#finish(entry, applied));
  }

  #finish(entry: Entry, applied: Applied): Applied {
    this.appliedIndex = entry.index;
    this.appliedTerm = entry.term;
    return applied;
  }

  #applyRequest({ index, term, data }: Entry, waiting: WaitingClients): Eager<Applied> {
    const { request } = this;
    if (data.length === 0) {
      if (term === this.appliedTerm) this.ignoredChanges++;
      request.sequence = 0;
      return NOTHING;
    }
    request.decode(data);
    const { field, body } = request;
    const isNew = index > this.#stored.index;
    switch (field) {
      case REQUEST.v2:
      case REQUEST.clusterVersionSet:
      case REQUEST.clusterMemberAttrSet:
      case REQUEST.downgradeInfoSet:
        return this.#applyCluster(request, isNew);
    }
    if (!isNew) return NOTHING;
    if (this.alarms.hasCorrupt && CORRUPT_REFUSES.has(field)) return refuse("corrupt");
    switch (field) {
      case REQUEST.put:
      case REQUEST.deleteRange:
      case REQUEST.txn:
        return applyWrite(this, this.#replies, term, waiting);
      case REQUEST.compaction:
        return this.#compact(body, term);
      case REQUEST.leaseGrant:
        return this.alarms.hasNoSpace ? NO_SPACE : this.#leaseGrant(body, term);
      case REQUEST.leaseRevoke:
        return this.#leaseRevoke(body, term);
      case REQUEST.leaseCheckpoint:
        return this.#leaseCheckpoint(body, term);
      case REQUEST.alarm:
        return this.#alarm(body, term);
    }
    const applied = this.#authRequests.apply(request, index, (fill) => this.#reply(term, fill));
    if (applied !== undefined) return applied;
    throw new Unsupported(
      `log entry ${index} holds a request (field ${field}) that this version of quord ` +
        "cannot apply; start etcd on this directory, stop it cleanly, and try again",
    );
  }

  /**
   * Without the alarm NOSPACE, a request is applied as on all other members, even if it exceeds
   * this member's own quota. Then a successful answer is replaced by the error `noSpace`, and the
   * member that answers the client raises the alarm. A member that compacts on low space keeps the
   * answer: its next write waits for space, and raises the alarm only if none can be freed.
   */
  exceedsQuota(cost: number): boolean {
    return !this.settings.compactsOnLowSpace && !this.quota.hasSpace(cost);
  }

  #compact(body: Reader, term: number): Eager<Applied> {
    const { revision } = decodeMessage(api.CompactionRequest, body.rest());
    return retryIfMissed(() => {
      const refusal = this.store.compact(revision);
      if (refusal !== undefined) return refuse(refusal);
      return this.#reply(term);
    });
  }

  #leaseGrant(body: Reader, term: number): Eager<Applied> {
    const { ID, TTL } = decodeMessage(api.LeaseGrantRequest, body.rest());
    let granted: ReturnType<Lessor["grant"]> | undefined;
    return retryIfMissed(() => {
      const lease = (granted ??= this.lessor.grant(ID, TTL, this.#clock()));
      if (typeof lease === "string") return refuse(lease);
      this.holdings.granted(lease, this.request);
      if (this.exceedsQuota(LEASE_COST)) return NO_SPACE;
      return this.#reply(term, (w) => {
        w.bigField(2, lease.id);
        w.intField(3, lease.ttlSeconds);
      });
    });
  }

  *#leaseRevoke(body: Reader, term: number): Slices<Applied> {
    const { ID } = decodeMessage(api.LeaseRevokeRequest, body.rest());
    const lease = this.lessor.get(ID);
    if (lease === undefined) return refuse("leaseNotFound");
    const rights = this.auth.rightsOf(this.request);
    const denial = yield* new PermissionCheck(rights, this.lessor).useLease(ID);
    if (denial !== undefined) return refuse(denial);
    if (lease.keys.size > 0) {
      // Nobody may renew a lease whose keys are visibly gone.
      yield* this.lessor.prepareRemoval(ID);
      const txn = this.store.begin();
      // In byte order, so that all members write the same records.
      for (const [i, key] of (yield* this.lessor.sortedKeys(lease)).entries()) {
        yield* asSlices(txn.deleteRange(keyToBytes(key), EMPTY_BYTES));
        if ((i + 1) % DELETED_IN_A_SLICE === 0) yield undefined;
      }
      this.end(txn);
    }
    yield* this.lessor.remove(ID);
    yield* retry(() => this.holdings.revoked(lease));
    return this.#reply(term);
  }

  #leaseCheckpoint(body: Reader, term: number): Eager<Applied> {
    const { checkpoints } = decodeMessage(api.LeaseCheckpointRequest, body.rest());
    const version = versionOf(this.members.version) ?? 0;
    const persist =
      this.settings.persistCheckpoints || version >= versionOf(CHECKPOINTS_PERSIST_VERSION)!;
    let done = 0;
    return retryIfMissed(() => {
      const now = this.#clock();
      for (; done < checkpoints.length; done++) {
        this.lessor.checkpoint(checkpoints[done]!, now, { persist });
      }
      return this.#reply(term);
    });
  }

  #alarm(body: Reader, term: number): Eager<Applied> {
    const request = decodeMessage(api.AlarmRequest, body.rest());
    return retryIfMissed(() => {
      const alarms = this.alarms.apply(request);
      return this.#reply(term, (w) => {
        for (const alarm of alarms) w.messageField(2, encodeMessage(api.AlarmMember, alarm));
      });
    });
  }

  /** Ends a transaction of the current request, and publishes its changes. */
  end(txn: WriteTxn): void {
    checkExact(txn.revision);
    const { changes } = txn.end();
    if (changes.length > 0) {
      const origin = originOf(this.request);
      const isRecorded = this.times.add(changes.revision, origin);
      this.holdings.wrote(txn, isRecorded ? origin.author : "");
      this.#onRevision(changes);
    }
    changes.clear(changes.revision);
  }

  #reply(term: number, fill?: (w: Writer) => void): Applied {
    const message = this.#replies.message(this.store.currentRevision, term, fill);
    return { error: undefined, message };
  }

  /**
   * Applies a request about the cluster's version, a member's attributes or a downgrade. If the
   * entry is replayed (`isNew` is false), the request is still applied, but only in memory, because
   * the page file may lack its effect.
   */
  #applyCluster(request: InternalRequest, isNew: boolean): Eager<Applied> {
    const body = request.body.rest();
    const { field } = request;
    return retryIfMissed(() => {
      const isLower = applyClusterRequest(this.members, { field, body, store: isNew });
      if (isLower) this.wantsSnapshot = true;
      return NOTHING;
    });
  }

  /** Applies a committed change of members to the member list and, through `toRaft`, to raft. */
  applyConfChange(entry: Entry, toRaft: (change: ConfChange) => ConfState): Eager<MemberChange> {
    assert(entry.type === ENTRY_TYPE.confChange, "a configuration change");
    assert(entry.index > this.appliedIndex, "entries are applied once, in order");
    const isReplayed = entry.index <= this.#stored.membersIndex;
    const { members } = this;
    const rules = { members, isReplayed, learnersMax: this.settings.learnersMax, toRaft };
    return retryIfMissed(() => {
      const { changed, confState } = changeMembers(decodeConfChange(entry.data), rules);
      if (confState !== undefined) this.#stored.confState = confState;
      this.#finish(entry, NOTHING);
      return changed;
    });
  }

  /** Call this right before a commit: it stores how much of the log the page file will hold. */
  beforeCommit(): void {
    this.times.beforeCommit();
    if (this.settings.compactsOnLowSpace) storeQuota(this.#db, this.quota);
    this.#stored.store({ index: this.appliedIndex, term: this.appliedTerm });
  }
}
