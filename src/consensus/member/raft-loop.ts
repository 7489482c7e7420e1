import {
  api,
  type ConfChange,
  type Failure,
  fail,
  type Identity,
  MESSAGE_TYPE,
  type Message,
  REQUEST,
} from "../../wire/proto/index.ts";
import type { Applied, State } from "../../state/apply/index.ts";
import type { RawNode, ReadState, Ready, SoftState } from "../raft/index.ts";
import type { Applier } from "./writes/applier.ts";
import type { HeartbeatSummaries } from "./checks/heartbeat-summaries.ts";
import type { DiskMonitor } from "./health/disk-monitor.ts";
import type { HealthMonitor } from "./health/health-monitor.ts";
import type { HistoryGuard } from "./history/history-guard.ts";
import { type ForwardedProposals, withTerm } from "./writes/forwarded-proposals.ts";
import type { Elections } from "./leader/elections.ts";
import type { Leadership } from "./leader/leadership.ts";
import { withOrder } from "./leader/pre-vote-order.ts";
import { withTime } from "./leases/lease-time.ts";
import type { LogWriter } from "./writes/log-writer.ts";
import type { ChangeWaiter, MemberChanges } from "./writes/member-changes.ts";
import type { Outbox } from "./writes/outbox.ts";
import type { TimePort } from "./ports.ts";
import type { Proposals, ProposalWaiter } from "./writes/proposals.ts";
import { ReceivedMessages } from "./writes/received-messages.ts";

/** When more committed entries than this wait to be applied, requests are refused, as in etcd. */
const APPLY_GAP_MAX = 5000;
const APPLY_GAP_PRIORITY_MAX = 2 * APPLY_GAP_MAX;

/** A slow disk ends many writes at once. With more than this many left, they share a pass. */
const SINGLE_WRITES_MAX = 16;

/** Messages that raft answers only after a write of the log. */
const ANSWERED_AFTER_WRITE: ReadonlySet<number> = new Set([
  MESSAGE_TYPE.app,
  MESSAGE_TYPE.vote,
  MESSAGE_TYPE.preVote,
]);

/** What the loop calls in the rest of the member. */
export interface LoopEvents {
  /** There is another leader, or this member has another role. */
  leaderChanged(state: SoftState): void;
  /** Raft has answered requests for a read index. */
  readsConfirmed(states: readonly ReadState[]): void;
  /** Another member asks for a read index. Returns false if the message must be passed to raft. */
  readIndexAsked(message: Message): boolean;
  /** Another member has answered a heartbeat. */
  heartbeatAnswered(answer: Message): void;
  /** Sends a `snap` message and the page file that belongs to it. */
  sendSnapshot(message: Message): void;
  /** A message of another member was dropped. */
  messageDropped(message: Message): void;
  /**
   * An entry was applied for which there was no space. Resolves when the NOSPACE alarm is raised.
   */
  outOfSpace(): Promise<void>;
}

export interface RaftLoopOptions {
  readonly memberId: bigint;
  readonly node: RawNode;
  readonly state: Pick<State, "appliedIndex" | "alarms" | "auth" | "request">;
  readonly leadership: Pick<Leadership, "isKnown">;
  readonly elections: Pick<Elections, "electAlone" | "ticked" | "tickRaft">;
  readonly diskMonitor: Pick<DiskMonitor, "refusal" | "isBlocking" | "isLogSlow">;
  readonly health: Pick<HealthMonitor, "reported">;
  readonly historyGuard: Pick<HistoryGuard, "admit" | "marked" | "tick">;
  readonly summaries: Pick<HeartbeatSummaries, "addTo" | "received">;
  readonly proposals: Proposals;
  readonly changes: MemberChanges;
  readonly forwarded: ForwardedProposals;
  readonly outbox: Outbox;
  readonly log: LogWriter;
  readonly applier: Pick<Applier, "push">;
  readonly events: LoopEvents;
  readonly time: Pick<TimePort, "now" | "soon">;
  /** Whether revokes of leases are still accepted when other requests are refused as too many. */
  readonly prioritizesRevokes: boolean;
  readonly isStopped: () => boolean;
  readonly spawn: (work: Promise<unknown>) => void;
  /** Stops the process because of an error after which this member cannot continue. */
  readonly stopProcess: (error: unknown) => void;
}

/**
 * The path of each write: from the client to the logs of a majority of members, into the state, and
 * back to the client. The loop runs in passes. A pass does not wait: it starts writes, and later
 * passes continue when the writes have ended.
 *
 * 1. Gather: `propose` stores a request and the client that waits for its reply. Requests that
 *    arrive while the log is being written gather, and share the next write (group commit).
 * 2. Propose: a pass gives raft the messages of other members, and then all gathered requests.
 * 3. Ready: raft returns work: messages to send, entries to write, and entries to apply.
 * 4. Write: the entries are written to the log and synced, in one write. Meanwhile they are sent to
 *    the other members, and more passes run. Raft learns when the write is durable.
 * 5. Apply: an entry is committed when a majority has written it. A later Ready contains it, and
 *    `apply/state.ts` changes the state. This member need not be in that majority, so its own slow
 *    disk delays nobody, unless its log falls far behind.
 * 6. Reply: the client gets the result. The replies of a batch of entries are sent together.
 *
 * etcd writes one Ready before it takes the next. Going on is safe on these premises:
 *
 * 1. A vote or an acknowledgement, also this member's own, counts only when its write and all
 *    earlier ones are durable. So whatever is applied is on the disks of a majority. A request for
 *    votes waits in the same way, so a member is elected only for a log that it cannot lose.
 * 2. The page file never gets ahead of the durable log (`storage/page-committer.ts`). So a member
 *    that crashes before its own write starts as a follower that lags.
 * 3. Raft neither campaigns nor takes another change of the members while a committed one waits to
 *    be applied, and a snapshot overrides such a change (`writes/applier.ts`).
 */
export class RaftLoop {
  readonly #options: RaftLoopOptions;
  readonly #node: RawNode;
  readonly #proposals: Proposals;
  readonly #changes: MemberChanges;
  readonly #received = new ReceivedMessages();
  readonly #outbox: Outbox;
  readonly #log: LogWriter;
  readonly #events: LoopEvents;
  #isStarted = false;
  /** Whether a pass of the loop is scheduled. */
  #isScheduled = false;
  #isInPass = false;
  /** How many times gathered requests were proposed. */
  #offers = 0;
  /**
   * Whether this pass may still propose although a write is under way. It may do so once: if the
   * log is slow, or after the end of a write during which nothing was proposed.
   */
  #mayOvertake = false;

  constructor(options: RaftLoopOptions) {
    this.#options = options;
    this.#node = options.node;
    this.#proposals = options.proposals;
    this.#changes = options.changes;
    this.#outbox = options.outbox;
    this.#log = options.log;
    this.#events = options.events;
  }

  start(): void {
    this.#isStarted = true;
    this.wake();
  }

  // ---- 1. gather

  /**
   * Adds a copy of a request, in the name of `identity`, for the next pass to propose. If the
   * request is refused, `waiter.fail` is called at once. With `inTerm`, the request fails unless
   * this member leads that term when it is proposed.
   */
  propose(
    field: number,
    request: Uint8Array,
    waiter: ProposalWaiter,
    identity?: Identity,
    inTerm?: number,
  ): void {
    const refusal = this.#refusal(field);
    const failure =
      refusal ??
      this.#proposals.add(field, request, waiter, this.#options.time.now(), inTerm, identity);
    if (failure === undefined) this.wake();
    else waiter.fail(failure);
  }

  /** `propose` as a promise, which resolves to undefined when the request was applied. */
  proposeOnce(field: number, request: Uint8Array): Promise<Failure | undefined> {
    const { promise, resolve } = Promise.withResolvers<Failure | undefined>();
    this.propose(field, request, {
      settle: ({ error }) => resolve(error === undefined ? undefined : fail(error)),
      fail: resolve,
    });
    return promise;
  }

  /** `propose` for requests that only the leader may make, such as to revoke an expired lease. */
  proposeAsLeader(field: number, request: Uint8Array, waiter: ProposalWaiter): void {
    const { term, leads } = this.#position();
    if (!leads) return waiter.fail(fail("notLeader"));
    const cause = field === REQUEST.leaseRevoke ? api.CAUSE.LEASE_EXPIRED : 0;
    this.propose(field, request, waiter, { ...this.#options.state.auth.ownIdentity, cause }, term);
  }

  #refusal(field: number): Failure | undefined {
    const { state, prioritizesRevokes, isStopped, diskMonitor } = this.#options;
    if (isStopped()) return fail("stopped");
    if (diskMonitor.refusal !== undefined) return diskMonitor.refusal;
    const isPriority = prioritizesRevokes && field === REQUEST.leaseRevoke;
    const gap = this.#node.status().commit - state.appliedIndex;
    const isBehind = gap > (isPriority ? APPLY_GAP_PRIORITY_MAX : APPLY_GAP_MAX);
    return isBehind ? fail("tooManyRequests") : undefined;
  }

  /** Adds a change of the members. */
  changeMembers(change: Omit<ConfChange, "id">, waiter: ChangeWaiter): void {
    const { time, isStopped, diskMonitor } = this.#options;
    const refusal = isStopped() ? fail("stopped") : diskMonitor.refusal;
    const failure =
      refusal ?? this.#changes.add({ ...change, id: this.#proposals.nextId() }, waiter, time.now());
    if (failure === undefined) this.wake();
    else waiter.fail(failure);
  }

  /** Adds a message of another member. */
  receive(m: Message): void {
    const { isStopped, diskMonitor } = this.#options;
    // While the disk is stalled, these messages are dropped: their entries and answers would pile
    // up. Raft sends them again.
    if (isStopped() || (diskMonitor.isBlocking && ANSWERED_AFTER_WRITE.has(m.type))) return;
    if (this.#received.add(m)) this.wake();
    else this.#events.messageDropped(m);
  }

  /** Schedules a pass, which runs after the input that has already arrived was read. */
  wake(): void {
    if (this.#isScheduled || !this.#isStarted || this.#options.isStopped()) return;
    this.#isScheduled = true;
    this.#options.time.soon(() => {
      this.#isScheduled = false;
      this.runPass();
    }, "gather");
  }

  // ---- 2. propose

  runPass(): void {
    if (this.#isInPass || this.#options.isStopped()) return;
    this.#isInPass = true;
    this.#mayOvertake ||= this.#options.diskMonitor.isLogSlow;
    this.#node.applyUnstable(!this.#log.isFarBehind);
    try {
      this.#step();
      this.#propose();
      while (this.#node.hasReady && !this.#options.isStopped()) {
        this.#handle(this.#node.ready());
        this.#propose();
      }
      this.#outbox.flush();
    } catch (error) {
      this.#options.stopProcess(error);
    } finally {
      this.#isInPass = this.#mayOvertake = false;
    }
  }

  #step(): void {
    if (this.#received.isEmpty) return;
    for (const received of this.#received.take()) {
      const m = this.#options.historyGuard.admit(received);
      if (m === undefined) continue;
      const isAnswer = m.type === MESSAGE_TYPE.heartbeatResp;
      if (isAnswer) this.#events.heartbeatAnswered(m);
      if (isAnswer || m.type === MESSAGE_TYPE.heartbeat) this.#options.summaries.received(m);
      if (m.type === MESSAGE_TYPE.prop) this.#options.forwarded.propose(m);
      else if (m.type !== MESSAGE_TYPE.readIndex || !this.#events.readIndexAsked(m)) {
        this.#node.step(m);
      }
    }
    if (!this.#received.isEmpty) this.wake();
  }

  #propose(): void {
    const { leadership, elections } = this.#options;
    if (!leadership.isKnown) elections.electAlone();
    if (!this.#canPropose()) return;
    const position = this.#position();
    if (!this.#node.isSettlingConfChange) {
      this.#changes.offer(position.term, (change) => this.#node.proposeConfChange(change));
    }
    // Under load the log may never be idle, so requests wait for one further write at most.
    if (!this.#proposals.hasGathered || (this.#log.isWriting && !this.#mayOvertake)) return;
    this.#offers++;
    this.#mayOvertake = false;
    this.#proposals.offer(position, (datas) => this.#node.propose(datas));
  }

  /**
   * Whether requests have gathered and a leader can take them. Without a leader, or while the lead
   * is being transferred, they wait until there is one or they time out.
   */
  #canPropose(): boolean {
    if (!this.#proposals.hasGathered && !this.#changes.hasGathered) return false;
    // Gathered requests have a bound and a timeout, but writes that wait for the disk have neither.
    if (this.#options.diskMonitor.isBlocking) return false;
    // Raft is asked directly, because `leadership` does not know of elections since the last Ready.
    const { softState, leadTransferee } = this.#node.status();
    return softState.lead !== 0n && leadTransferee === 0n;
  }

  /** The current term and whether this member leads, by what raft says at this moment. */
  #position(): { readonly term: number; readonly leads: boolean } {
    const { term, softState } = this.#node.status();
    return { term, leads: softState.role === "leader" };
  }

  // ---- 3. ready

  #handle(ready: Ready): void {
    const { softState, readStates } = ready;
    let write: Message | undefined;
    let apply: Message | undefined;
    for (const m of ready.messages) {
      if (m.type === MESSAGE_TYPE.storageAppend) write = m;
      else if (m.type === MESSAGE_TYPE.storageApply) apply = m;
      else if (m.type === MESSAGE_TYPE.snap) this.#events.sendSnapshot(this.#annotated(m));
      else this.#outbox.add(this.#annotated(m));
    }
    // The messages are sent first: the other members work on them during the write.
    if (write !== undefined || apply !== undefined) this.#outbox.flush();
    if (write !== undefined) this.#write(write, ready);
    if (softState !== undefined) this.#events.leaderChanged(softState);
    if (readStates.length > 0) this.#events.readsConfirmed(readStates);
    if (apply !== undefined) this.#apply(apply);
  }

  /**
   * Adds what members of quord tell each other beyond raft. A proposal that comes back from a
   * former leader has a term already, and keeps it.
   */
  #annotated(m: Message): Message {
    const { health, historyGuard, memberId, summaries, time } = this.#options;
    if (m.type === MESSAGE_TYPE.heartbeat) {
      return summaries.addTo(historyGuard.marked(withTime(m, time.now())));
    }
    if (m.type === MESSAGE_TYPE.heartbeatResp) return summaries.addTo(health.reported(m));
    const isOwnProposal = m.type === MESSAGE_TYPE.prop && m.from === memberId && m.logTerm === 0;
    return isOwnProposal ? withTerm(m, this.#position().term) : historyGuard.marked(m);
  }

  // ---- 4. write

  /** `responses` rely on the written term, vote and entries, so they wait until those are durable. */
  #write({ responses }: Message, ready: Ready): void {
    const offers = this.#offers;
    this.#log.write(ready, () => {
      if (this.#options.isStopped()) return;
      for (const m of responses) {
        if (m.to === this.#options.memberId) this.#node.step(m);
        else this.#outbox.add(m.type === MESSAGE_TYPE.preVote ? withOrder(m) : m);
      }
      this.#mayOvertake = offers === this.#offers;
      if (this.#log.backlog > SINGLE_WRITES_MAX) this.wake();
      else this.runPass();
    });
  }

  // ---- 5. apply

  #apply({ entries, responses }: Message): void {
    this.#options.applier.push(entries, () => {
      for (const m of responses) this.#node.step(m);
      this.runPass();
    });
  }

  // ---- 6. reply

  /**
   * Sends the result of the entry in `state.request` to its client, if the client waits at this
   * member. If the entry found no space and there is no NOSPACE alarm yet, raises the alarm first.
   */
  reply(applied: Applied): void {
    const { state, spawn } = this.#options;
    const { member, sequence, body } = state.request;
    const { bytes } = body;
    if (applied.error === "noSpace" && !state.alarms.hasNoSpace) {
      const settle = () => this.#proposals.settle(member, sequence, applied, bytes);
      spawn(this.#events.outOfSpace().then(settle));
    } else {
      this.#proposals.settle(member, sequence, applied, bytes);
    }
  }

  // ---- beside the writes

  /** Whether raft has work, or messages of other members are waiting. */
  get hasWork(): boolean {
    return !this.#received.isEmpty || this.#node.hasReady;
  }

  /** Sends a message that does not come from a Ready. */
  send(m: Message): void {
    this.#outbox.add(this.#options.historyGuard.marked(m));
    if (!this.#isInPass) this.#outbox.flush();
  }

  /**
   * Advances the clock of raft, which counts heartbeats and election timeouts. Also ends requests
   * that time out.
   */
  tick(): void {
    this.#options.elections.tickRaft();
    this.#options.elections.ticked();
    this.#options.historyGuard.tick();
    this.#options.forwarded.retry();
    const now = this.#options.time.now();
    this.#proposals.expire(now);
    this.#changes.expire(now);
    if (this.hasWork || this.#canPropose()) this.wake();
  }

  /** Resolves when no write is under way. Called after the member was stopped. */
  async stopped(): Promise<void> {
    await this.#log.settled();
  }
}
