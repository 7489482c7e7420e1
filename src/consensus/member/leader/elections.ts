import { idToHex, type MemberRole } from "../../../state/cluster/index.ts";
import { MESSAGE_TYPE, type Message, NONE, type RawNode } from "../../raft/index.ts";
import type { BasicLogger, TextPort, TimePort } from "../ports.ts";
import type { Leadership } from "./leadership.ts";
import { connected, type VoterOptions } from "./voters.ts";

/** How long, and how often, a member that starts looks for two peers (etcd: `adjustTicks`). */
const PEERS_LOOK_MS = 5000;
const PEERS_LOOK_EVERY_MS = 50;

/**
 * How many times a member campaigns early, before it falls back to the election timeout. The last
 * time is one timeout after the first, when members of etcd no longer ignore it.
 */
const EARLY_CAMPAIGNS = 6;
/** The early campaigns of one member begin an election timeout divided by this number apart. */
const CAMPAIGN_PARTS = 5;
/**
 * The first early campaigns of two members begin an election timeout divided by this number apart.
 */
const RANK_PARTS = 20;

/**
 * When a quorum has just connected, the first campaigns of two members begin this many ticks apart.
 * One tick would be too few, because each member notices the quorum only at its own next tick.
 */
const RANK_TICKS = 2;

/** After elections without a result, the election timeout grows up to this factor. */
const BACKOFF_MAX = 8;

export interface ElectionsOptions extends VoterOptions {
  readonly leadership: Leadership;
  readonly node: RawNode;
  readonly time: TimePort;
  readonly logger: BasicLogger;
  readonly text: TextPort;
  readonly tickMs: number;
  readonly electionMs: number;
  readonly preVote: boolean;
  /** Whether a member that starts may campaign sooner (`--initial-election-tick-advance`). */
  readonly electionTickAdvance: boolean;
  readonly roleOf: (id: bigint) => MemberRole | undefined;
  readonly isWritingLog: () => boolean;
  readonly isStopped: () => boolean;
  /** Called after raft has got input, since raft may then have work to hand out. */
  readonly wake: () => void;
}

/**
 * Elections that do not wait for raft's election timeout, which is random and up to twice as long
 * as it was configured. An early candidate first asks whether the others would vote for it
 * (PreVote). Members that still hear from the leader refuse, and nothing changes. Without PreVote a
 * campaign would force a new term on a healthy leader, so there are no early elections.
 *
 * Invariant: an early election changes only when a member campaigns and when it forgets its leader.
 * Votes follow raft's rules, and no read relies on a leader's lease. Renewals of leases do rely on
 * time: see `LeaseTime.hasHeardQuorum`.
 */
export class Elections {
  readonly #options: ElectionsOptions;
  /** Numbers the series of early campaigns. Raising it ends the series that is under way. */
  #run = 0;
  /** The latest term in which this member knew a leader, or else the term in which it started. */
  #ledTerm: number | undefined;
  /** The highest term for which another member has asked for a PreVote. */
  #preVoteTerm = 0;
  /** The last term that may have begun without a PreVote. */
  #plainTerm = 0;
  #ticks = 0;

  constructor(options: ElectionsOptions) {
    this.#options = options;
  }

  /** To be called with each message of another member, before raft gets it. */
  heard({ type, term, reject }: Message): void {
    const { preVote, preVoteResp, vote } = MESSAGE_TYPE;
    if (type !== preVote && type !== vote && type !== preVoteResp) return;
    if (term <= this.#options.node.status().term) return;
    if (type === preVote) this.#preVoteTerm = Math.max(this.#preVoteTerm, term);
    if (type === vote && term !== this.#preVoteTerm) this.#plainTerm = term;
    // This member has not heard the candidate of that term, and so does not know how it began.
    if (type === preVoteResp && reject) this.#plainTerm = term;
  }

  /**
   * Advances raft's clock, but more slowly with each election that has had no result. A vote counts
   * only when it is on the voter's disk, so with a fixed timeout, a majority that includes a slow
   * disk would never elect a leader. With PreVote, a term begins only if a majority is there.
   *
   * A candidate without PreVote keeps its timeout, and each of its terms restarts raft's clock. So
   * the clock has its full speed in those terms, or this member would never campaign again.
   */
  tickRaft(): void {
    const { node, preVote, isWritingLog } = this.#options;
    const { term, softState } = node.status();
    if (softState.lead !== NONE || this.#ledTerm === undefined) this.#ledTerm = term;
    // Votes and requests for them leave after the write, so the timeout must begin only then.
    if (softState.lead === NONE && isWritingLog()) return;
    const failed = preVote && term !== this.#plainTerm ? Math.max(0, term - this.#ledTerm - 1) : 0;
    if (++this.#ticks % Math.min(2 ** failed, BACKOFF_MAX) === 0) node.tick();
  }

  /** To be called with each tick of raft's clock. */
  ticked(): void {
    const { leadership, node, electionMs, tickMs } = this.#options;
    const wasBacked = leadership.isBacked;
    leadership.ticked();
    if (leadership.isBacked && !wasBacked) this.#quorumConnected();
    // The leader was silent for an election timeout. The campaign waits one more tick, by which
    // time the other members have noticed the silence too.
    const overdue = node.status().electionElapsed - Math.floor(electionMs / tickMs);
    // A replica has no campaign of raft to fall back on if it misses that tick.
    if (overdue === 0 || (overdue > 0 && this.#isReplica)) {
      this.#leaderLost(leadership.leader, "nothing was heard of the leader", tickMs);
    }
  }

  /** The process of a member has ended. If it was the leader, an early election begins. */
  gone(id: bigint): void {
    if (id !== this.#options.leadership.leader) return;
    this.#options.leadership.left();
    this.#leaderLost(id, "the leader's process is gone", 0);
  }

  /**
   * A member was removed from the cluster. If it was the leader, an early election begins. The last
   * voter first waits for an election timeout, and so do its requests. A removed leader of etcd
   * runs on for up to a second, and with one voter left it answers linearizable reads on its own.
   */
  removed(id: bigint): void {
    const { leadership, electionMs } = this.#options;
    if (id !== leadership.leader) return;
    leadership.left();
    this.#leaderLost(id, "the leader was removed", this.#hasOneVoter ? electionMs : 0);
  }

  /** Ends early campaigns: there is a leader, or this member has just handed its lead over. */
  cancel(): void {
    this.#run++;
  }

  /**
   * A member alone in its cluster elects itself as soon as it has applied its whole log, unless its
   * leader has just been `removed`.
   */
  electAlone(): void {
    const { node, state, leadership } = this.#options;
    if (!this.#hasOneVoter || state.members.list().length !== 1 || leadership.isExpected) return;
    const { applied, commit, softState } = node.status();
    if (applied === commit && softState.role === "follower") node.campaign();
  }

  /**
   * A member that starts does not campaign for an election timeout: if there is a leader, the
   * member hears from it within that time. Once the member is connected to two peers, two ticks are
   * enough, so this skips the other ticks.
   */
  async advance(): Promise<void> {
    const { state, node, time, logger, text, wake, isStopped } = this.#options;
    const { memberId, electionTickAdvance, electionMs, tickMs } = this.#options;
    // A member that is alone has no peers to wait for: see `electAlone`.
    if (!electionTickAdvance || state.members.list().length === 1) return;
    const until = time.now() + PEERS_LOOK_MS;
    const ids = () => state.members.list().map(({ id }) => id);
    const active = () => connected(ids(), this.#options).length;
    while (active() < 2) {
      if (isStopped() || time.now() > until) return;
      await time.sleep(PEERS_LOOK_EVERY_MS);
    }
    // Skipped ticks would count as silence of a known leader, and the new peer could depose it.
    if (node.status().softState.lead !== NONE) return;
    const ticks = Math.floor(electionMs / tickMs) - 2;
    logger.info("initialized peer connections; fast-forwarding election ticks", {
      "local-member-id": idToHex(memberId),
      "forward-ticks": ticks,
      "forward-duration": text.duration(ticks * tickMs),
      "election-ticks": ticks + 2,
      "election-timeout": text.duration((ticks + 2) * tickMs),
      "active-remote-members": active(),
    });
    for (let tick = ticks; tick > 0; tick--) node.tick();
    wake();
  }

  /**
   * Called when this member has become connected to a quorum. If it knows no leader, it campaigns
   * early: a leader, if there were one, would be heard within a tick. That needs PreVote and
   * `--initial-election-tick-advance`.
   */
  #quorumConnected(): void {
    const { node, tickMs, preVote, electionTickAdvance } = this.#options;
    const rank = this.#rank();
    if (node.status().softState.lead !== NONE || rank < 0) return;
    if (!preVote || !electionTickAdvance) return;
    void this.#campaign((1 + rank * RANK_TICKS) * tickMs);
  }

  /**
   * A vote is sent only when it is on disk. A campaign before that would overtake the vote, and its
   * term would depose the member that the vote elects.
   */
  get #isStoringVote(): boolean {
    const { node, isWritingLog } = this.#options;
    return node.status().term > (this.#ledTerm ?? Infinity) && isWritingLog();
  }

  get #hasOneVoter(): boolean {
    return this.#options.node.status().configuration.voters.incoming.length === 1;
  }

  get #isReplica(): boolean {
    return this.#options.roleOf(this.#options.memberId) === "replica";
  }

  #leaderLost(leader: bigint, why: string, pauseMs: number): void {
    const { leadership, memberId, node, wake, logger, electionMs, preVote } = this.#options;
    if (leader !== NONE && this.#isReplica) {
      // A learner never campaigns, so it would name this leader for ever. The clients of a replica
      // must learn that it is cut off, or their watches would stay silent.
      node.forgetLeader();
      return wake();
    }
    const rank = this.#rank(leader);
    if (leader === NONE || leadership.isOwn || !preVote || rank < 0) return;
    node.forgetLeader();
    wake();
    logger.info(`${why}; asking for an election`, {
      "local-member-id": idToHex(memberId),
      "lost-leader-member-id": idToHex(leader),
    });
    void this.#campaign(pauseMs + (rank * electionMs) / RANK_PARTS);
  }

  /**
   * How many voters campaign before this one, not counting the lost `leader`; -1 if this member has
   * no vote. Voters take turns, because candidates that began together would split the vote.
   * Between distant members the turns overlap, and `PreVoteOrder` decides.
   */
  #rank(leader = NONE): number {
    const { node, memberId } = this.#options;
    const { incoming } = node.status().configuration.voters;
    return incoming.filter((id) => id !== leader).indexOf(memberId);
  }

  async #campaign(pauseMs: number): Promise<void> {
    const { time, node, wake, electionMs, isStopped } = this.#options;
    const run = ++this.#run;
    let termBefore = node.status().term;
    await time.sleep(pauseMs);
    for (let tries = 0; tries < EARLY_CAMPAIGNS; tries++) {
      const { softState, term, vote } = node.status();
      if (softState.lead !== NONE || run !== this.#run || isStopped()) return;
      // Until the voters of an election hear from its winner, they would grant a PreVote for the
      // next term, which would depose the winner.
      const hasJustVoted = term > termBefore && vote !== NONE;
      if (softState.role !== "candidate" && !hasJustVoted && !this.#isStoringVote) node.campaign();
      termBefore = term;
      wake();
      await time.sleep(electionMs / CAMPAIGN_PARTS);
    }
  }
}
