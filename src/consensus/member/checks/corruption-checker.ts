import { api, encodeMessage, type Failure, fail, REQUEST } from "../../../wire/proto/index.ts";
import type { KvHash, Store } from "../../../storage/mvcc/index.ts";
import { idToHex, type MemberRole, type Members } from "../../../state/cluster/index.ts";
import type { ErrorLogger, NetworkPort, PeerHash, PeerReply, TextPort } from "../ports.ts";
import type { ProposalWaiter } from "../writes/proposals.ts";
import type { Slicer } from "../work/slices.ts";

const { CORRUPT } = api.ALARM_TYPE;
const { ACTIVATE } = api.ALARM_ACTION;

/** The alarm's member id when it is unknown which member is wrong. */
const UNKNOWN_MEMBER = 0n;

export interface CorruptionCheckerOptions {
  readonly memberId: bigint;
  readonly store: Store;
  readonly slicer: Slicer;
  readonly network: NetworkPort;
  readonly logger: ErrorLogger;
  readonly text: TextPort;
  readonly requestTimeoutMs: number;
  readonly members: Pick<Members, "list">;
  readonly roleOf: (id: bigint) => MemberRole | undefined;
  readonly caughtUp: () => Promise<Failure | undefined>;
  readonly propose: (field: number, request: Uint8Array, waiter: ProposalWaiter) => void;
}

/** The answer of another member to the question for its hash. */
interface Answer {
  readonly id: bigint;
  readonly urls: readonly string[];
  readonly reply: PeerReply<PeerHash>;
}

/**
 * Fields of a log line that describe a hash. `of` is the prefix of their names, such as
 * `local-member`.
 */
function hashFields(of: string, { hash, compactRevision }: KvHash, revision: number): object {
  return {
    [`${of}-revision`]: revision,
    [`${of}-compact-revision`]: compactRevision,
    [`${of}-hash`]: hash,
  };
}

/**
 * Compares the data of all members by hashes of their history, in the three ways of etcd
 * (`corrupt.go`): before a member serves; on the leader, at intervals; and on the leader, at the
 * revisions of the last compactions. Log lines are etcd's. An alarm names a member only if a
 * majority of the voters is against it, or it contradicts itself.
 */
export class CorruptionChecker {
  readonly #options: CorruptionCheckerOptions;
  /** The newest compaction revision at which all members had the same hash. */
  #checkedRevision = 0;

  constructor(options: CorruptionCheckerOptions) {
    this.#options = options;
  }

  /** Returns why this member must not start to serve, or undefined. */
  async checkInitially(): Promise<string | undefined> {
    const { memberId, logger, text, requestTimeoutMs } = this.#options;
    const local = { "local-member-id": idToHex(memberId) };
    logger.info("starting initial corruption check", {
      ...local,
      timeout: text.duration(requestTimeoutMs),
    });
    const own = await this.#hash();
    const answers = await this.#ask(own.hashRevision);
    const differing = answers.filter((answer) => this.#differsInitially(own, answer));
    if (differing.length > 0) return `${idToHex(memberId)} found data inconsistency with peers`;
    logger.info("initial corruption checking passed; no corruption", local);
    return undefined;
  }

  #differsInitially(own: KvHash, { id, urls, reply }: Answer): boolean {
    const { memberId, logger } = this.#options;
    const facts = {
      "local-member-id": idToHex(memberId),
      ...hashFields("local-member", own, own.hashRevision),
      "remote-peer-id": idToHex(id),
      "remote-peer-endpoints": urls,
    };
    if (reply.kind !== "value") {
      const message = initialRefusal(reply);
      if (message !== undefined) logger.warn(message, facts);
      return false;
    }
    const { value } = reply;
    if (value.hash === own.hash) return false;
    const fields = { ...facts, ...hashFields("remote-peer", value, value.revision) };
    if (value.compactRevision === own.compactRevision) {
      logger.warn("found different hash values from remote peer", fields);
      return true;
    }
    logger.warn("found different compact revision values from remote peer", fields);
    return false;
  }

  /**
   * Runs on the leader. Raises the alarm CORRUPT if a member is ahead of the leader, or has another
   * hash for the same revision and compaction. Members that do not answer are skipped.
   */
  async checkNow(): Promise<void> {
    let blamed = await this.#findCorrupt();
    // The voter that would decide may have lagged for a moment.
    if (blamed === UNKNOWN_MEMBER) blamed = (await this.#findCorrupt()) ?? blamed;
    if (blamed !== undefined) this.#raise(blamed);
  }

  /** The member id for the alarm; undefined if no difference was found. */
  async #findCorrupt(): Promise<bigint | undefined> {
    const { memberId, logger, store } = this.#options;
    const before = await this.#hash();
    const answers = await this.#ask(before.hashRevision);
    const failure = await this.#options.caughtUp();
    if (failure !== undefined) {
      logger.warn("failed to check hash KV", { error: failure.message });
      return undefined;
    }
    const now = await this.#hash();
    const revision = store.currentRevision;
    const hasChanged = differsFromItself(before, now);
    if (hasChanged) {
      logger.warn("found hash mismatch", {
        ...numbered(before, 1),
        ...numbered(now, 2),
      });
    }
    const hashes = answers.flatMap(({ id, reply }) =>
      reply.kind === "value" ? [{ id, ...reply.value }] : [],
    );
    const differing = hashes.filter((one) => this.#differs(one.id, one, { before, now, revision }));
    logger.info("finished peer corruption check", { "number-of-peers-checked": hashes.length });
    if (hasChanged) return memberId;
    if (differing[0] === undefined) return undefined;
    const others = hashes.filter((one) => !differing.includes(one));
    if (this.#isMajority([memberId, ...idsWith(before, others)])) return differing[0].id;
    const isOutvoted = differing.some((one) => this.#isMajority(idsWith(one, differing)));
    return isOutvoted ? memberId : UNKNOWN_MEMBER;
  }

  /** Learners do not count, because they may have copied the data of a corrupt leader. */
  #isMajority(ids: readonly bigint[]): boolean {
    const voters = this.#options.members.list().filter(({ isLearner }) => !isLearner);
    return voters.filter(({ id }) => ids.includes(id)).length > voters.length / 2;
  }

  #differs(
    id: bigint,
    peer: PeerHash,
    { before, now, revision }: { before: KvHash; now: KvHash; revision: number },
  ): boolean {
    const { logger } = this.#options;
    const follower = { "follower-peer-id": idToHex(id) };
    let differs = false;
    if (peer.revision > revision) {
      differs = true;
      logger.warn("revision from follower must be less than or equal to leader's", {
        "leader-revision": revision,
        "follower-revision": peer.revision,
        ...follower,
      });
    }
    const compactRevisions = {
      "leader-compact-revision": now.compactRevision,
      "follower-compact-revision": peer.compactRevision,
    };
    if (peer.compactRevision > now.compactRevision) {
      differs = true;
      const message = "compact revision from follower must be less than or equal to leader's";
      logger.warn(message, { ...compactRevisions, ...follower });
    }
    if (peer.compactRevision === before.compactRevision && peer.hash !== before.hash) {
      differs = true;
      const hashes = { "leader-hash": before.hash, "follower-hash": peer.hash };
      const message = "same compact revision then hashes must match";
      logger.warn(message, { ...compactRevisions, ...hashes, ...follower });
    }
    return differs;
  }

  /**
   * On the leader: all members compact at the same revisions, and compute a hash each time.
   * Compares these hashes, from the newest revision on, until all members could be compared or a
   * difference was found.
   */
  async checkCompactions(): Promise<void> {
    const { memberId, logger, text, requestTimeoutMs, store } = this.#options;
    logger.info("starting compact hash check", {
      "local-member-id": idToHex(memberId),
      timeout: text.duration(requestTimeoutMs),
    });
    const hashes = store
      .compactionHashes()
      .filter(({ hashRevision }) => hashRevision > this.#checkedRevision)
      .toReversed();
    let count = 0;
    for (const hash of hashes) {
      count++;
      const answers = await this.#ask(hash.hashRevision);
      if (answers.length > 0 && this.#compare(hash, answers)) break;
    }
    logger.info("finished compaction hash check", { "number-of-hashes-checked": count });
  }

  /**
   * Compares the members' hashes of one compaction, and raises alarms if they differ. Returns true
   * if they differ or all members could be compared, since older revisions then need no check.
   */
  #compare(own: KvHash, answers: readonly Answer[]): boolean {
    const membersOf = new Map<number, bigint[]>([[own.hash, [this.#options.memberId]]]);
    let checked = 0;
    for (const { id, reply } of answers) {
      const found = comparable(own, reply);
      if (typeof found === "string") {
        this.#options.logger.warn("Skipped peer's hash", {
          "number-of-peers": answers.length,
          "leader-id": idToHex(this.#options.memberId),
          "peer-id": idToHex(id),
          reason: found,
        });
        continue;
      }
      checked++;
      membersOf.set(found, [...(membersOf.get(found) ?? []), id]);
    }
    if (membersOf.size === 1) return this.#areAlike(own, { checked, peers: answers.length });
    this.#raiseAlarms(own, membersOf);
    return true;
  }

  #areAlike(own: KvHash, count: { readonly checked: number; readonly peers: number }): boolean {
    const { logger } = this.#options;
    const revisions = { revision: own.hashRevision, compactRevision: own.compactRevision };
    const checked = { "number-of-peers-checked": count.checked };
    if (count.checked === count.peers) {
      logger.info("successfully checked hash on whole cluster", { ...checked, ...revisions });
      this.#checkedRevision = Math.max(this.#checkedRevision, own.hashRevision);
      return true;
    }
    const message = "skipped revision in compaction hash check; was not able to check all peers";
    logger.warn(message, { ...checked, "number-of-peers": count.peers, ...revisions });
    return false;
  }

  /**
   * Raises alarms for the members whose hash differs from the majority's. If no hash has a
   * majority, raises one alarm for the member id 0.
   */
  #raiseAlarms(own: KvHash, membersOf: ReadonlyMap<number, readonly bigint[]>): void {
    const { logger, memberId } = this.#options;
    const leader = {
      "leader-id": idToHex(memberId),
      ...hashFields("leader", own, own.hashRevision),
    };
    const right = [...membersOf].find(([, ids]) => this.#isMajority(ids))?.[0];
    if (right === undefined) {
      const message =
        "Detected compaction hash mismatch but cannot identify the corrupted members, " +
        "so intentionally set the memberID as 0";
      logger.error(message, leader);
      this.#raise(UNKNOWN_MEMBER);
    }
    for (const [hash, ids] of membersOf) {
      if (hash === right) continue;
      if (right !== undefined) for (const id of ids) this.#raise(id);
      logger.error("Detected compaction hash mismatch", {
        ...leader,
        "peer-hash": hash,
        "peer-ids": ids.map(idToHex).join(","),
        "quorum-exist": right !== undefined,
      });
    }
  }

  async #hash(): Promise<KvHash> {
    const { slicer, store } = this.#options;
    const hash = await slicer.run(store.hashKv(0));
    if (typeof hash === "string") throw new Error(`the current revision cannot be read: ${hash}`);
    return hash;
  }

  /**
   * Asks the other members for their hash, at the same time. Replicas are left to `StateComparer`:
   * a silent one would delay the check, and an alarm for a wrong one would stop the voters.
   */
  #ask(revision: number): Promise<Answer[]> {
    const { memberId, network, members, logger, roleOf } = this.#options;
    const others = members
      .list()
      .filter(
        ({ id, peerUrls }) => id !== memberId && peerUrls.length > 0 && roleOf(id) !== "replica",
      );
    return Promise.all(
      others.map(async ({ id, peerUrls: urls }) => {
        const reply = await network.hashKv(id, revision);
        if (reply.kind !== "value") {
          logger.warn("failed hash kv request", {
            "local-member-id": idToHex(memberId),
            "requested-revision": revision,
            "remote-peer-endpoint": urls.join(","),
            error: reply.kind === "refused" ? reply.failure.message : reply.reason,
          });
        }
        return { id, urls, reply };
      }),
    );
  }

  #raise(memberID: bigint): void {
    const request = encodeMessage(api.AlarmRequest, { action: ACTIVATE, memberID, alarm: CORRUPT });
    // If this fails, the next check raises the alarm again.
    this.#options.propose(REQUEST.alarm, request, { settle: () => {}, fail: () => {} });
  }
}

/** The ids of the members that have this hash for the same compaction. */
function idsWith(wanted: KvHash, among: readonly (KvHash & { readonly id: bigint })[]): bigint[] {
  return among
    .filter((one) => one.hash === wanted.hash && one.compactRevision === wanted.compactRevision)
    .map(({ id }) => id);
}

function differsFromItself(before: KvHash, now: KvHash): boolean {
  return (
    now.hash !== before.hash &&
    now.hashRevision === before.hashRevision &&
    now.compactRevision === before.compactRevision
  );
}

function numbered({ hash, hashRevision, compactRevision }: KvHash, n: number): object {
  return {
    [`revision-${n}`]: hashRevision,
    [`compact-revision-${n}`]: compactRevision,
    [`hash-${n}`]: hash,
  };
}

/**
 * The warning for a peer that has refused to give its hash; undefined if the reason is not a known
 * one, or the peer was not reached.
 */
function initialRefusal(reply: PeerReply<PeerHash>): string | undefined {
  return reply.kind === "refused" ? INITIAL_REFUSALS.get(reply.failure.message) : undefined;
}

const INITIAL_REFUSALS: ReadonlyMap<string, string> = new Map([
  [fail("futureRev").message, "cannot fetch hash from slow remote peer"],
  [fail("compacted").message, "cannot fetch hash from remote peer; local member is behind"],
  [fail("clusterIdMismatch").message, "cluster ID mismatch"],
]);

/** The hash, or why it cannot be compared. */
function comparable(own: KvHash, reply: PeerReply<PeerHash>): number | string {
  if (reply.kind !== "value") return "no response";
  const { compactRevision, hash } = reply.value;
  if (compactRevision === own.compactRevision) return hash;
  return (
    `the peer's CompactRevision ${compactRevision} doesn't match ` +
    `leader's CompactRevision ${own.compactRevision}`
  );
}
