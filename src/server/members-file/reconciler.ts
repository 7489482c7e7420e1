import { api, encodeMessage, REQUEST } from "../../wire/proto/index.ts";
import { idToHex } from "../../state/cluster/index.ts";
import {
  type Answers,
  type ClusterState,
  conflictWhileRunning,
  type InCluster,
  isMajority,
  isSettled,
  judgeRemoval,
  lineOf,
  type MemberStep,
  reconcile,
  type Report,
  type Routes,
  routesOf,
  staleAlarm,
  urlsToAsk,
  type Wait,
  waits,
} from "../../state/member-list/index.ts";
import { isRefused } from "../../consensus/member/index.ts";
import type { Observer } from "./observer.ts";
import type { Ending, LinksPort, LoggerPort, MemberPort } from "./ports.ts";
import { factsOf } from "./process-state.ts";

/** A learner is promoted after it has kept up with the log for this time. */
const CAUGHT_UP_MS = 1000;
/** How long a member waits for silent voters to dispute its removal, as when all of them reboot. */
const DOUBT_MS = 15_000;

export interface ReconcilerOptions {
  readonly member: MemberPort;
  readonly links: LinksPort;
  readonly observer: Observer;
  readonly logger: LoggerPort;
  /** What the member shows while it waits for nothing else. */
  readonly lastingWait: Wait | undefined;
  /** Called when the member has to stop. */
  readonly end: (ending: Ending) => void;
  /** A learner that has been inactive for this time gives up its place. By default a minute. */
  readonly goneMs?: number | undefined;
}

/** The loop of a running member. While the cluster is what the list says, it calls no peer. */
export class Reconciler {
  readonly #options: ReconcilerOptions;
  /** Since when each learner has been caught up, or inactive, as far as this leader has seen. */
  #caughtUpSince: ReadonlyMap<bigint, number> = new Map();
  #inactiveSince: ReadonlyMap<bigint, number> = new Map();
  #lastCommit = Number.POSITIVE_INFINITY;
  /** Set while a peer's refusal of this member as a removed one is not refuted. */
  #wasRefused = false;
  /** Set by `noteRemoval`. Until then, a leader that has removed itself tells the others so. */
  #wasAnnounced = false;
  #doubtfulSince: number | undefined;
  #routes: Routes = new Map();

  constructor(options: ReconcilerOptions) {
    this.#options = options;
  }

  /** Resolves when the member has stopped. */
  async run(): Promise<void> {
    const { member, observer, lastingWait } = this.#options;
    while (!member.isStopped) {
      await this.#clearStaleAlarm();
      const wait = await this.#round();
      if (!member.isStopped) await observer.pause(wait ?? lastingWait);
    }
  }

  /** Call when the member's log, or a peer's transport, says that the member was removed. */
  noteRemoval(): void {
    const { member, end } = this.#options;
    const { id, removedIds } = factsOf(member);
    this.#wasAnnounced = true;
    if (removedIds.includes(id)) end({ kind: "removed", ids: member.ids });
    else this.#wasRefused = true;
  }

  /** The entry is that of `alarm disarm`, which every release applies. A failure is tried again. */
  async #clearStaleAlarm(): Promise<void> {
    const { member, logger } = this.#options;
    const alarm = staleAlarm(member.state.alarms.list(), factsOf(member));
    if (alarm === undefined) return;
    logger.info("clearing an alarm of a removed member", { "member-id": idToHex(alarm.memberID) });
    const action = api.ALARM_ACTION.DEACTIVATE;
    const request = encodeMessage(api.AlarmRequest, { ...alarm, action });
    await new Promise((end) => member.propose(REQUEST.alarm, request, { settle: end, fail: end }));
  }

  async #round(): Promise<Wait | undefined> {
    const { member, observer } = this.#options;
    const { list } = observer;
    const before = this.#state();
    // A removal is announced only once, and a peer may have done so before the log had it.
    if (this.#wasAnnounced && before.removedIds.includes(before.id)) this.noteRemoval();
    if (isSettled(list, before) && !this.#wasRefused) {
      this.#doubtfulSince = undefined;
      this.#route(new Map());
      // A replica may be promoted or removed later, which must not rest on old times.
      this.#timeLearners(before);
      return undefined;
    }
    // A stored URL that is not the one of this member's line may lead to another process.
    const stored = before.members.find(({ id }) => id === before.id)?.peerUrls ?? [];
    const line = lineOf(list, observer.name);
    const own = stored.filter((url) => line === undefined || url === line.url);
    const answers = await observer.ask(urlsToAsk(list, before.members), own);
    const { report } = observer;
    // The member may have stopped, or begun to stop, during the round.
    if (member.isStopped || report?.state !== "member") return undefined;
    this.#route(routesOf(report, answers, this.#routes));
    const wait = this.#checkConflict(report, answers) ?? this.#checkRemoval(answers);
    if (wait !== undefined) return wait;
    // A linearizable read proves that the leader has a quorum, and knows all committed changes.
    const isConfirmed =
      leads(member) && (await member.caughtUp()) === undefined && hasHeardQuorum(member);
    if (member.isStopped) return undefined;
    // The answers took time, so the state may have changed.
    const state = this.#state();
    this.#timeLearners(state);
    const leader = state.leader === state.id && !isConfirmed ? 0n : state.leader;
    return this.#take(reconcile(observer.list, { ...state, leader }, answers));
  }

  #route(routes: Routes): void {
    this.#routes = routes;
    this.#options.links.setRoutes(routes);
  }

  #checkConflict(report: Report<InCluster>, answers: Answers): Wait | undefined {
    const { member, logger, end } = this.#options;
    const wait = conflictWhileRunning(report, answers);
    if (wait === undefined) return undefined;
    logger.error("this member stops serving, and stands by", { why: wait.text });
    end({ kind: "conflict", data: factsOf(member), answers });
    return wait;
  }

  #checkRemoval(answers: Answers): Wait | undefined {
    const { member, observer, end } = this.#options;
    const removal = judgeRemoval(factsOf(member), answers, { wasRefused: this.#wasRefused });
    if (removal === "refuted") this.#wasRefused = false;
    const since = this.#doubtfulSince ?? member.now();
    this.#doubtfulSince = removal === "doubtful" ? since : undefined;
    if (removal === "none" || removal === "refuted") return undefined;
    if (removal === "doubtful" && member.now() - since < DOUBT_MS)
      return waits.doubtfulRemoval(observer.list, answers);
    end({ kind: "removed", ids: member.ids });
    return undefined;
  }

  async #take(step: MemberStep): Promise<Wait | undefined> {
    const { member, observer, logger } = this.#options;
    if (step.kind === "wait") return step.wait;
    if (step.kind === "transfer") {
      const failure = await member.moveLeader(step.to);
      if (failure !== undefined) return waits.refused("the leader is not listed", failure.message);
    }
    if (step.kind !== "change") return undefined;
    const { change, why, leaving } = step;
    const outcome = await member.membership.propose(change, leaving);
    if (isRefused(outcome)) return waits.refused(why, outcome.message);
    const fields = { change: change.kind, "member-id": idToHex(change.id), why };
    logger.info("changed the members by the members file", fields);
    observer.advance();
    return undefined;
  }

  #state(): ClusterState {
    const { member, goneMs = 60_000 } = this.#options;
    const { progress } = member.raftStatus();
    const connected = new Set([member.ids.memberId, ...member.membership.connectedPeers()]);
    const lasts = (since: number | undefined, ms: number): boolean =>
      since !== undefined && member.now() - since >= ms;
    return {
      ...factsOf(member),
      // A member whose URL no longer leads to it has no stream, but still dials this one and votes.
      isActive: (other) => connected.has(other) || progress.get(other)?.recentActive === true,
      isGone: (other) => lasts(this.#inactiveSince.get(other), goneMs),
      isCaughtUp: (other) => lasts(this.#caughtUpSince.get(other), CAUGHT_UP_MS),
    };
  }

  /**
   * A learner is caught up if it has all that was committed in the round before. etcd's rule, 90 %
   * of the index, would let the learner of an old cluster lag by millions of entries.
   */
  #timeLearners({ members, isActive }: ClusterState): void {
    const { member } = this.#options;
    const { commit, progress } = member.raftStatus();
    const learners = leads(member) ? members.filter(({ isLearner }) => isLearner) : [];
    const since = (known: ReadonlyMap<bigint, number>, holds: (id: bigint) => boolean) =>
      new Map(
        learners.flatMap(({ id }) => (holds(id) ? [[id, known.get(id) ?? member.now()]] : [])),
      );
    const keepsUp = (id: bigint): boolean => (progress.get(id)?.match ?? 0) >= this.#lastCommit;
    this.#caughtUpSince = since(this.#caughtUpSince, (id) => isActive(id) && keepsUp(id));
    this.#inactiveSince = since(this.#inactiveSince, (id) => !isActive(id));
    this.#lastCommit = commit;
  }
}

const leads = ({ leader, ids }: MemberPort): boolean => leader === ids.memberId;

/**
 * Raft forgets who has answered once in each election timeout. If that happens during a read, a
 * voter that has confirmed the read can seem inactive, although the quorum depends on it.
 */
function hasHeardQuorum(member: MemberPort): boolean {
  const { progress } = member.raftStatus();
  const voters = member.state.members.list().filter(({ isLearner }) => !isLearner);
  return isMajority(voters, ({ id }) => progress.get(id)?.recentActive === true);
}
