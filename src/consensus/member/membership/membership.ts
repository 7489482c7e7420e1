import {
  CODE,
  type ConfChange,
  type ErrorName,
  type Failure,
  fail,
} from "../../../wire/proto/index.ts";
import {
  type Change,
  countConnected,
  HEALTH_MS,
  LEARNER_READY_SHARE,
  idToHex,
  isLastVoter,
  type ClusterMember,
  memberText,
  membersFromJson,
  membersToJson,
  type VoterCount,
  votersAfter,
  refusalOfLearner,
  refusalToAdd,
  refusalToPromote,
  refusalToRemove,
  type ClusterView,
  textOfVoid,
  writeChange,
} from "../../../state/cluster/index.ts";
import { confChangeName, ENTRY_TYPE, type RawNode } from "../../raft/index.ts";
import type { LeaderTransfer } from "../leader/leader-transfer.ts";
import type { Leadership } from "../leader/leadership.ts";
import type { ChangeWaiter } from "../writes/member-changes.ts";
import type { MemberMetrics } from "../checks/metrics.ts";
import type { ErrorLogger, NetworkPort, PeerReply, TimePort } from "../ports.ts";
import { type LearnerLimitOptions, limitBesideReplicas, type RaiseCheck } from "./learner-limit.ts";

/**
 * Before it handles a promotion, a member waits at most this long until it has applied all
 * committed entries.
 */
const APPLY_MS_MAX = 1000;

/** A change that the leader may have ignored is proposed again at this interval. */
const PROPOSE_AGAIN_MS = 500;

export interface MembershipOptions extends LearnerLimitOptions {
  readonly clusterId: bigint;
  readonly node: RawNode;
  readonly leadership: Leadership;
  readonly leaderTransfer: Pick<LeaderTransfer, "beforeRemoval">;
  readonly raiseCheck: Pick<RaiseCheck, "refusal">;
  readonly network: NetworkPort;
  readonly time: TimePort;
  readonly logger: ErrorLogger;
  readonly metrics: MemberMetrics;
  /** Whether changes are refused that could cost the cluster its quorum. */
  readonly checksReconfiguration: boolean;
  readonly newMemberId: (peerUrls: readonly string[]) => bigint;
  readonly change: (change: Omit<ConfChange, "id">, waiter: ChangeWaiter) => void;
  readonly isStopped: () => boolean;
}

/** The members after a change, or why the change was refused. */
export type ChangeOutcome = readonly ClusterMember[] | Failure;

export const isRefused = (outcome: ChangeOutcome): outcome is Failure => "code" in outcome;

/** Changes of the members that clients ask for (etcd: `server.go`, AddMember and others). */
export class Membership {
  readonly #options: MembershipOptions;
  /** Functions that answer the pending proposals to remove this member. */
  readonly #ownRemovals = new Set<(outcome: ChangeOutcome) => void>();

  constructor(options: MembershipOptions) {
    this.#options = options;
  }

  async add(
    peerUrls: readonly string[],
    { isLearner }: { readonly isLearner: boolean },
  ): Promise<
    Failure | { readonly member: ClusterMember; readonly members: readonly ClusterMember[] }
  > {
    const id = this.#options.newMemberId(peerUrls);
    const member: ClusterMember = { id, peerUrls, isLearner, name: "", clientUrls: [] };
    const early = this.#refusalToAdd(member);
    if (early !== undefined) return early;
    const learnersMax = isLearner ? limitBesideReplicas(this.#options) : undefined;
    const limit = learnersMax === undefined ? {} : { learnersMax };
    const change: Change = { kind: "add", id, member, ...limit };
    const members = await this.#proposeUntilTaken(change, () => this.#refusalToAdd(member));
    return isRefused(members) ? members : { member, members };
  }

  #refusalToAdd(member: ClusterMember): Failure | undefined {
    const view = this.#clusterView();
    const refusal = this.#options.checksReconfiguration ? refusalToAdd(view, member) : undefined;
    if (refusal === undefined) return undefined;
    const fields = { "requested-member-add": memberText(member) };
    return this.#refuse("add", refusal, { outlook: votersAfter(view, "add"), fields });
  }

  /**
   * Removes a member. A leader first hands over, if it can. One that commits its own removal steps
   * down, and a voter that misses its last message would go on counting on its vote.
   */
  async remove(id: bigint): Promise<ChangeOutcome> {
    const { leaderTransfer } = this.#options;
    const early = this.#refusalToRemove(id);
    if (early !== undefined) return early;
    const mayBeNewLeader = await leaderTransfer.beforeRemoval(id);
    // Members may have failed, or been removed, during that wait.
    const late = this.#refusalToRemove(id);
    if (late !== undefined) return late;
    const refusal = (): Failure | undefined => this.#refusalToRemove(id);
    return this.#proposeUntilTaken({ kind: "remove", id }, refusal, { mayBeNewLeader });
  }

  /**
   * Proposes an addition or a removal, and repeats it if the leader may have ignored it. etcd does
   * that without an error until it has applied the previous change, or as a new leader its whole
   * log. Of several copies only the first has an effect, because no member's id is used twice, and
   * its result comes first. The oldest copy's timeout ends the loop.
   */
  async #proposeUntilTaken(
    change: Change,
    refusal: () => Failure | undefined,
    { mayBeNewLeader } = { mayBeNewLeader: false },
  ): Promise<ChangeOutcome> {
    const { state, time } = this.#options;
    let ignoredBefore = state.ignoredChanges;
    const proposals = [this.#propose(change, refusal)];
    for (;;) {
      const outcome = await Promise.race([...proposals, time.sleep(PROPOSE_AGAIN_MS)]);
      if (outcome !== undefined) return outcome;
      if (!mayBeNewLeader && state.ignoredChanges === ignoredBefore) continue;
      if (refusal() !== undefined) return Promise.race(proposals);
      // A needless copy would make the leader ignore the caller's next change.
      if (this.#hasChangeInLog()) continue;
      ignoredBefore = state.ignoredChanges;
      proposals.push(this.#propose(change, refusal));
    }
  }

  /** Whether the log has a change of the members that is not applied yet, committed or not. */
  #hasChangeInLog(): boolean {
    const { node, state } = this.#options;
    const { log } = node;
    for (let at = Math.max(state.appliedIndex + 1, log.firstIndex); at <= log.lastIndex; at++) {
      if (log.entry(at)!.type !== ENTRY_TYPE.normal) return true;
    }
    return false;
  }

  #refusalToRemove(id: bigint): Failure | undefined {
    const view = this.#clusterView();
    const refusal = this.#options.checksReconfiguration ? refusalToRemove(view, id) : undefined;
    if (refusal === undefined) return undefined;
    const fields =
      refusal === "unhealthy"
        ? { "requested-member-remove": idToHex(id), "active-peers": countConnected(view) }
        : { "requested-member-remove-id": idToHex(id) };
    return this.#refuse("remove", refusal, { outlook: votersAfter(view, { remove: id }), fields });
  }

  /**
   * A peer says that this member was removed. The leader sends nothing more to such a member, so
   * the entry may never be applied here. Those who have asked for it get their answer now.
   */
  removedByPeer(): void {
    const { state, memberId } = this.#options;
    const members = state.members.list().filter(({ id }) => id !== memberId);
    for (const answer of this.#ownRemovals) answer(members);
  }

  /**
   * Changes the peer URLs of a member. As in etcd, there is no check whether the change could cost
   * the quorum.
   */
  async update(id: bigint, peerUrls: readonly string[]): Promise<ChangeOutcome> {
    return this.#propose({ kind: "update", id, peerUrls }, () => undefined);
  }

  /**
   * Promotes a learner to a voter. Only the leader knows how much of the log the learner has, so a
   * follower forwards the request, with the client's token.
   */
  async promote(id: bigint, token?: string): Promise<ChangeOutcome> {
    const { leadership, network, roleOf } = this.#options;
    if (roleOf(id) === "replica") return IS_REPLICA;
    const promoteHere = async () => {
      const outcome = await this.#promoteHere(id);
      return outcome === fail("notLeader") ? undefined : outcome;
    };
    const here = await promoteHere();
    if (here !== undefined) return here;
    const promoteAt = async (leader: bigint): Promise<ChangeOutcome | undefined> => {
      if (leadership.isOwn) return promoteHere();
      const reply = await network.promote(leader, id, token);
      if (reply.kind === "value") return membersFromJson(reply.value);
      return reply.kind === "refused" && FINAL.has(reply.failure) ? reply.failure : undefined;
    };
    let isAsking = false;
    let attempts = 0;
    return leadership.reach(async (leader) => {
      // The former leader has not answered, and may have proposed the promotion.
      if (isAsking) return fail("timeoutDueToLeaderFail");
      isAsking = true;
      attempts++;
      const outcome = await promoteAt(leader);
      isAsking = false;
      // An earlier attempt may have promoted the learner, and lost its answer.
      const isDoubtful = attempts > 1 && outcome === fail("memberNotLearner");
      return isDoubtful ? fail("timeoutDueToLeaderFail") : outcome;
    });
  }

  /**
   * Another member asks for a promotion. The request is not forwarded again. The value is the new
   * member list as JSON.
   */
  async answerPromotion(id: bigint): Promise<PeerReply<string>> {
    const outcome = await this.#promoteHere(id);
    if (isRefused(outcome)) return { kind: "refused", failure: outcome };
    return { kind: "value", value: membersToJson(outcome) };
  }

  async #promoteHere(id: bigint): Promise<ChangeOutcome> {
    const late = await this.#waitApplied();
    if (late !== undefined) return late;
    const refusal = this.#refusalToPromote(id);
    if (refusal === "notLeader") return fail(refusal);
    const { metrics } = this.#options;
    const check = (): Failure | undefined => {
      const why = this.#refusalOfQuorumToPromote(id);
      return why && fail(why);
    };
    const outcome =
      refusal === undefined ? await this.#propose({ kind: "promote", id }, check) : fail(refusal);
    if (isRefused(outcome)) metrics.promotionFailed(REASONS.get(outcome) ?? outcome.message);
    else metrics.promotions++;
    return outcome;
  }

  #refusalToPromote(id: bigint): ErrorName | undefined {
    const { memberId, node, logger, roleOf } = this.#options;
    // A member without the file has forwarded the request, and understands only etcd's refusals.
    if (roleOf(id) === "replica") return "learnerNotReady";
    const { softState, progress } = node.status();
    const matches =
      softState.role === "leader"
        ? new Map([...progress].map(([member, { match }]) => [member, match]))
        : undefined;
    const learner = refusalOfLearner(matches, { learner: id, leader: memberId });
    if (learner === "learnerNotReady") {
      logger.error("rejecting promote learner: learner is not ready", {
        "learner-ready-percent": matches!.get(id)! / matches!.get(memberId)!,
        "ready-percent-threshold": LEARNER_READY_SHARE,
      });
    }
    return learner ?? this.#refusalOfQuorumToPromote(id);
  }

  #refusalOfQuorumToPromote(id: bigint): ErrorName | undefined {
    if (!this.#options.checksReconfiguration) return undefined;
    const view = this.#clusterView();
    const quorum = refusalToPromote(view);
    if (quorum !== undefined) {
      // etcd gives the field this name for promotions, too.
      const fields = { "requested-member-remove-id": idToHex(id) };
      this.#refuse("promote", quorum, { outlook: votersAfter(view, "promote"), fields });
    }
    return quorum;
  }

  async #waitApplied(): Promise<Failure | undefined> {
    const { state, node, time, isStopped } = this.#options;
    const { commit } = node.status();
    const until = time.now() + APPLY_MS_MAX;
    while (state.appliedIndex < commit) {
      if (isStopped()) return fail("stopped");
      if (time.now() > until) return fail("timeoutWaitAppliedIndex");
      await time.sleep(1);
    }
    return undefined;
  }

  /** The ids of the other members from which this one reads a stream now. */
  connectedPeers(): bigint[] {
    const { members, self, isActive } = this.#clusterView();
    return members.map(({ id }) => id).filter((id) => id !== self && isActive(id));
  }

  #clusterView(): ClusterView {
    const { memberId: self, state, network, time } = this.#options;
    const since = time.now() - HEALTH_MS;
    return {
      members: state.members.list(),
      self,
      isActive: (id) => network.activeSince(id) !== undefined,
      isConnected: (id) => (network.activeSince(id) ?? Number.POSITIVE_INFINITY) < since,
    };
  }

  #refuse(
    what: "add" | "remove" | "promote",
    why: ErrorName,
    { outlook, fields }: { readonly outlook: VoterCount; readonly fields: object },
  ): Failure {
    const { logger, memberId, clusterId } = this.#options;
    const failure = fail(why);
    if (why === "memberNotEnoughStarted") {
      logger.warn(`rejecting member ${what}; started member will be less than quorum`, {
        "number-of-started-member": outlook.started,
        quorum: outlook.quorum,
        "cluster-id": idToHex(clusterId),
        "local-member-id": idToHex(memberId),
      });
    }
    const reason = (why === "unhealthy" && BREAKS_QUORUM[what]) || NOT_ENOUGH;
    logger.warn(`rejecting member ${what} request; ${reason}`, {
      "local-member-id": idToHex(memberId),
      ...fields,
      error: failure.message,
    });
    return failure;
  }

  /**
   * Proposes a change without the checks of `--strict-reconfig-check`. Resolves to the members
   * right after it was applied, or to why it failed. The caller has chosen the change for the
   * present members, so it is dropped if another change comes first. For `leaving`, see
   * `RaiseCheck.refusal`.
   */
  async propose(wanted: Change, leaving?: readonly bigint[]): Promise<ChangeOutcome> {
    const roles = (): string =>
      this.#options.state.members
        .list()
        .map(({ id, isLearner }) => `${id}:${isLearner}`)
        .join();
    const chosenFor = roles();
    const refusal = () => (roles() === chosenFor ? undefined : fail("proposalDropped"));
    return this.#propose(wanted, refusal, leaving);
  }

  /**
   * The change waits until all earlier changes in this member's log are applied. Then `refusal` is
   * asked again, and so sees the members that the change will be applied to.
   */
  async #propose(
    wanted: Change,
    refusal: () => Failure | undefined,
    leaving?: readonly bigint[],
  ): Promise<ChangeOutcome> {
    const { state, logger, memberId, isStopped } = this.#options;
    if (wanted.kind === "add" && (wanted.learnersMax ?? 0) > state.settings.learnersMax) {
      const failure = await this.#options.raiseCheck.refusal(leaving);
      if (failure !== undefined || isStopped()) return failure ?? fail("stopped");
    }
    const change = writeChange(wanted);
    const { promise, resolve } = Promise.withResolvers<ChangeOutcome>();
    this.#options.change(change, {
      check: () => {
        if (this.#hasChangeInLog()) return "later";
        const isLast = wanted.kind === "remove" && isLastVoter(state.members.list(), wanted.id);
        return isLast ? fail("memberNotEnoughStarted") : refusal();
      },
      settle: (error) => {
        logger.info("applied a configuration change through raft", {
          "local-member-id": idToHex(memberId),
          "raft-conf-change": confChangeName(change.type),
          "raft-conf-change-node-id": idToHex(change.nodeId),
        });
        resolve(error === undefined ? state.members.list() : fail(error));
      },
      fail: resolve,
    });
    if (wanted.kind === "remove" && wanted.id === memberId) this.#ownRemovals.add(resolve);
    return promise.finally(() => this.#ownRemovals.delete(resolve));
  }
}

const IS_REPLICA: Failure = {
  code: CODE.failedPrecondition,
  message: "etcdserver: to promote a replica, take that word off its line in the members file",
};

/** Final refusals of the leader. After any other one, the request is repeated. */
const FINAL = new Set([fail("learnerNotReady"), fail("memberNotFound"), fail("memberNotLearner")]);

/** Refusals whose text in etcd's metrics differs from the text for clients. */
const REASONS: ReadonlyMap<Failure, string> = new Map(
  (["memberNotFound", "memberNotLearner"] as const).map((name) => [
    fail(name),
    textOfVoid(name, { isRemoved: false }),
  ]),
);

const NOT_ENOUGH = "not enough healthy members";
const BREAKS_QUORUM = {
  add: "local member has not been connected to majority peers, reconfigure breaks active quorum",
  remove: "local member has not been connected to all peers, reconfigure breaks active quorum",
  promote: undefined,
};
