import { type Failure, fail } from "../../../wire/proto/index.ts";
import { NONE, type Role, type SoftState } from "../../raft/index.ts";
import type { TimePort } from "../ports.ts";
import { hasQuorum, type VoterOptions } from "./voters.ts";

/**
 * If the process has run no tick for this many tick intervals, it counts as paused: another member
 * may have been elected meanwhile (etcd: 3).
 */
const PAUSE_TICKS = 3;

/**
 * The monotonic clock stands still while a machine is suspended, and the wall clock goes on. So the
 * process also counts as paused once the two clocks have moved apart by this part of an election
 * timeout. A shorter suspension fits into the margin of `LeaseTime.hasHeardQuorum`.
 */
const CLOCKS_APART = 0.1;

/** Pause between two attempts to reach the leader, the same as in etcd. */
const RETRY_MS = 50;

export interface LeadershipOptions extends VoterOptions {
  readonly time: TimePort;
  readonly wallMs: () => number;
  readonly tickMs: number;
  readonly electionMs: number;
  readonly requestTimeoutMs: number;
  readonly isStopped: () => boolean;
}

/** Which member leads, as far as this one knows, and how certain that is. */
export class Leadership {
  readonly #options: LeadershipOptions;
  /** 0: no leader is known. */
  leader = NONE;
  role: Role = "follower";
  /** Functions that end the attempts to reach the current leader. */
  readonly #attempts = new Set<(answer: undefined) => void>();
  /** This member leads, and has applied an entry of its own term. */
  isEstablished = false;
  /** A quorum was connected at the last tick: without it, the cluster cannot agree on anything. */
  isBacked = false;
  /** When this member first heard of the most recent leader. */
  #ledSince: number | undefined;
  #expectedUntil = Number.NEGATIVE_INFINITY;
  #tickedAt = 0;
  /** How far the wall clock was ahead of the monotonic clock when the two last moved apart. */
  #wallAheadMs: number;
  /** How many times the process was paused, by `PAUSE_TICKS` or by `CLOCKS_APART`. */
  #pauses = 0;
  /** The value of `#pauses` when a quorum was last asked, and confirmed that this member leads. */
  #pausesConfirmed = 0;

  constructor(options: LeadershipOptions) {
    this.#options = options;
    this.#wallAheadMs = options.wallMs() - options.time.now();
  }

  get isKnown(): boolean {
    return this.leader !== NONE;
  }

  /** Whether a leader is known, or the last one has left less than an election timeout ago. */
  get isExpected(): boolean {
    return this.isKnown || this.#options.time.now() < this.#expectedUntil;
  }

  /** The leader's process has ended, or it was removed. etcd notices an election timeout later. */
  left(): void {
    this.#expectedUntil = this.#options.time.now() + this.#options.electionMs;
  }

  get isOwn(): boolean {
    return this.leader === this.#options.memberId;
  }

  /**
   * Whether this member can be sure that it leads without asking the others (etcd: `isActive`). A
   * process that was paused cannot. Neither can a member without a quorum of connections: the
   * others may elect another leader sooner than an election timeout.
   */
  get isCertain(): boolean {
    if (!this.isOwn || !this.isBacked) return false;
    const now = this.#options.time.now();
    this.#compareClocks(now);
    return this.#pauses === this.#pausesConfirmed && !this.#isAfterPause(now);
  }

  #isAfterPause(now: number): boolean {
    return now - this.#tickedAt >= PAUSE_TICKS * this.#options.tickMs;
  }

  /**
   * Counts a pause if the clocks have moved apart. That includes a jump of the wall clock: a jump
   * forward looks like a suspension, and a jump back can hide one.
   */
  #compareClocks(now: number): void {
    const { wallMs, electionMs } = this.#options;
    const aheadMs = wallMs() - now;
    if (Math.abs(aheadMs - this.#wallAheadMs) < CLOCKS_APART * electionMs) return;
    this.#wallAheadMs = aheadMs;
    this.#pauses++;
  }

  /**
   * The number of pauses of this process so far. A caller reads it before it asks a quorum, and
   * passes it to `confirmed` afterwards, so that a pause in between keeps `isCertain` false.
   */
  get pauses(): number {
    this.#compareClocks(this.#options.time.now());
    return this.#pauses;
  }

  /**
   * A quorum has confirmed that this member leads. `pauses` is the value of `pauses` when it was
   * asked.
   */
  confirmed(pauses: number): void {
    this.#pausesConfirmed = pauses;
  }

  /** To be called with each tick of raft's clock. */
  ticked(): void {
    // The clock is read only once, because a pause between two readings would go unnoticed.
    const now = this.#options.time.now();
    // The pause is recorded here, because this tick runs before the messages that arrived during
    // the pause are read. Those may tell of a new leader.
    if (this.#isAfterPause(now)) this.#pauses++;
    this.#compareClocks(now);
    this.#tickedAt = now;
    this.isBacked = hasQuorum(this.#options);
  }

  /** Adopts the leader and the role that raft reports. Returns whether there is a new leader. */
  change({ lead, role }: SoftState): boolean {
    const isNew = lead !== NONE && lead !== this.leader;
    if (isNew) this.#ledSince = this.#options.time.now();
    if (lead !== this.leader) for (const end of this.#attempts) end(undefined);
    this.leader = lead;
    this.role = role;
    if (role !== "leader") this.isEstablished = false;
    return isNew;
  }

  /**
   * The error for a request that began at `since` and timed out (etcd: `parseProposeCtxErr`): it
   * may have been lost with the previous leader, or on a connection that broke.
   */
  timeoutOf(since: number): Failure {
    const { electionMs } = this.#options;
    const ledSince = this.#ledSince ?? Number.NEGATIVE_INFINITY;
    const isAround = since > ledSince - 2 * electionMs && since < ledSince;
    if (isAround) return fail("timeoutDueToLeaderFail");
    if (!this.isKnown) return fail("timeout");
    const isConnected = this.isOwn
      ? this.#isConnectedToQuorumSince(since)
      : this.#isConnectedSince(this.leader, since);
    return fail(isConnected ? "timeout" : "timeoutDueToConnectionLost");
  }

  #isConnectedSince(id: bigint, since: number): boolean {
    const active = this.#options.network.activeSince(id);
    return active !== undefined && active < since;
  }

  #isConnectedToQuorumSince(since: number): boolean {
    const { state, memberId } = this.#options;
    const members = state.members.list();
    const connected = members.filter(
      ({ id }) => id === memberId || this.#isConnectedSince(id, since),
    );
    return connected.length >= Math.floor(members.length / 2) + 1;
  }

  /**
   * Resolves to the leader once there is one, checking at each tick interval. Resolves to 0 if
   * there is none by the time `until`, or when this member stops.
   */
  async #known(until: number): Promise<bigint> {
    const { time, tickMs, isStopped } = this.#options;
    while (!this.isKnown && time.now() < until && !isStopped()) await time.sleep(tickMs);
    return this.leader;
  }

  /**
   * Repeats an attempt with the current leader, which may be this member, until the attempt has an
   * answer or the time of a request is over. An attempt without an answer resolves to undefined.
   * An attempt is given up as soon as its leader is no longer the leader of this member.
   */
  async reach<T>(
    attempt: (leader: bigint, timeoutMs: number) => Promise<T | Failure | undefined>,
  ): Promise<T | Failure> {
    const { time, requestTimeoutMs, isStopped } = this.#options;
    const until = time.now() + requestTimeoutMs;
    while (time.now() < until) {
      const leader = await this.#known(until);
      if (isStopped()) return fail("stopped");
      if (leader === NONE) return fail("noLeader");
      if (leader !== this.leader) continue;
      const answer = await this.whileLeaderStays(attempt(leader, until - time.now()));
      if (answer !== undefined) return answer;
      await time.sleep(RETRY_MS);
    }
    return fail("timeout");
  }

  /** Resolves like the attempt, or to undefined as soon as the leader changes or is lost. */
  async whileLeaderStays<T>(attempt: Promise<T>): Promise<T | undefined> {
    const { promise, resolve } = Promise.withResolvers<undefined>();
    this.#attempts.add(resolve);
    try {
      return await Promise.race([attempt, promise]);
    } finally {
      this.#attempts.delete(resolve);
    }
  }
}
