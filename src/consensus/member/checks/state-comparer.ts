import { DamageError } from "../../../common/base/index.ts";
import { connected, otherVoters, type VoterOptions } from "../leader/voters.ts";
import type { MemberConfig } from "../options.ts";
import type { ErrorLogger, NetworkPort, StateSummary, TimePort } from "../ports.ts";
import type { HeartbeatSummaries } from "./heartbeat-summaries.ts";
import type { StateHistory } from "./state-history.ts";
import { differences, isDecided, judgeState, type StateVerdict } from "./state-verdict.ts";

/**
 * At this interval, a member asks the voters unless a majority has agreed with the state that it
 * had an interval ago, or a later one. So each change is compared within two intervals.
 */
const ROUND_MS = 1000;

/** Silent voters delay a start or a snapshot by this many election timeouts at most. */
const WAIT_TIMEOUTS = 2;

/** The longest interval of etcd's checks that a member waits for, and their time for the alarm. */
const ALARM_MS = 10_000;

type EtcdChecks = Pick<
  MemberConfig,
  "corruptCheckMs" | "checksCompactHashes" | "compactHashCheckMs"
>;

export interface StateComparerOptions extends VoterOptions, EtcdChecks {
  readonly history: StateHistory;
  readonly summaries: Pick<HeartbeatSummaries, "take" | "tellAgain">;
  readonly network: NetworkPort;
  readonly time: Pick<TimePort, "sleep">;
  readonly logger: ErrorLogger;
  readonly electionMs: number;
  readonly every: (ms: number, work: () => void) => void;
  readonly spawn: (work: Promise<unknown>) => void;
  readonly isStopped: () => boolean;
  readonly stopProcess: (error: unknown) => void;
}

/** The verdict at one index, and the answers that had arrived by then, by member id. */
interface Round {
  readonly verdict: StateVerdict;
  readonly answers: ReadonlyMap<bigint, StateSummary>;
}

/**
 * Compares this member's state with that of the voters, and stops this member if a majority of them
 * shares another one. Each member judges only itself, so the leader has no special part, and a
 * damaged member cannot stop a sound one.
 */
export class StateComparer {
  readonly #options: StateComparerOptions;
  /** The state that the member found on its disk. Later writes may hide what is wrong with it. */
  readonly #initial: StateSummary | undefined;
  #verdict: StateVerdict["kind"] | undefined;
  #agreedIndex = 0;
  /** The index that a majority must have agreed with by the next round; 0 after a round that asked. */
  #dueIndex = 0;
  #running = 0;
  #isServing = false;

  constructor(options: StateComparerOptions) {
    this.#options = options;
    this.#initial = options.history.latest;
  }

  /** The result of the last comparison; undefined before the first. "outvoted" is final. */
  get verdict(): StateVerdict["kind"] | undefined {
    return this.#verdict;
  }

  start(): void {
    const { every, spawn, summaries } = this.#options;
    spawn(this.#compare(this.#initial));
    every(ROUND_MS, () => this.#round());
    // The rounds of two members are not in step, and each needs a summary from after its last one.
    every(ROUND_MS / 2, () => summaries.tellAgain());
  }

  #round(): void {
    const { history, spawn, summaries } = this.#options;
    const heard = summaries.take();
    if (this.#running > 0) return;
    // Heartbeats can only prolong an agreement. Every other verdict comes from asking.
    if (this.#verdict === "agreed") {
      this.#agreedIndex = Math.max(this.#agreedIndex, this.#indexAgreedIn(heard));
    }
    const { latest } = history;
    const mustAsk = this.#agreedIndex < this.#dueIndex;
    this.#dueIndex = mustAsk ? 0 : (latest?.index ?? 0);
    if (mustAsk) spawn(this.#compare(latest));
  }

  /** The highest index at or after which a majority of the voters had this member's state, or 0. */
  #indexAgreedIn(heard: ReadonlyMap<bigint, StateSummary>): number {
    const { history, memberId, state } = this.#options;
    const voters = state.members.list().filter(({ isLearner }) => !isLearner);
    const indexes = voters.map(({ id }) => {
      const theirs = id === memberId ? history.latest : heard.get(id);
      const own = theirs && history.upTo(theirs.index);
      if (theirs === undefined || own?.index !== theirs.index) return 0;
      return differences(own, theirs).length === 0 ? own.index : 0;
    });
    return indexes.toSorted((a, b) => b - a)[voters.length >> 1] ?? 0;
  }

  /**
   * To be called when the member has caught up, and before it serves. A quorum runs by then, which
   * it may not have done at `start`.
   */
  async beforeServing(): Promise<void> {
    const { latest } = this.#options.history;
    await this.#inTime(Promise.all([this.#compare(this.#initial), this.#compare(latest)]));
    this.#isServing = true;
  }

  /**
   * Compares now, and resolves to false if this member is outvoted, or if its state is in doubt and
   * would overwrite the receiver's own. That may be the right one, and a voter would then help a
   * wrong leader to outvote others. An empty member gets a disputed state, or nobody could be
   * replaced.
   */
  async maySendSnapshot(to: bigint): Promise<boolean> {
    const { history } = this.#options;
    const voters = connected(otherVoters(this.#options), this.#options);
    await this.#inTime(this.#compare(history.latest, voters));
    if (this.#verdict !== "disputed") return this.#verdict !== "outvoted";
    if (!(await this.#hasState(to))) return true;
    // A dispute with the receiver alone does not count, because a quorum may need that member.
    const others = voters.filter((id) => id !== to);
    const { kind } = await this.#judge(history.latest, others);
    return kind === "agreed" || kind === "unanswered";
  }

  /** Whether the member may have a state. A learner that cannot say, as etcd's, counts as new. */
  async #hasState(id: bigint): Promise<boolean> {
    const reply = await this.#options.network.stateSummary(id, Number.MAX_SAFE_INTEGER);
    if (reply.kind === "value") return reply.value !== undefined;
    return reply.kind === "unreached" || otherVoters(this.#options).includes(id);
  }

  #inTime(comparing: Promise<unknown>): Promise<unknown> {
    const { time, electionMs } = this.#options;
    return Promise.race([comparing, time.sleep(WAIT_TIMEOUTS * electionMs)]);
  }

  async #compare(
    own: StateSummary | undefined,
    voters: readonly bigint[] = otherVoters(this.#options),
  ): Promise<void> {
    if (own === undefined || own.index === this.#agreedIndex) return;
    this.#running++;
    const verdict = await this.#judge(own, voters);
    this.#running--;
    // The comparisons of a start overlap, and a later one may have been decided meanwhile.
    const isStale = !isDecided(verdict) && own.index <= this.#agreedIndex;
    if (!isStale) this.#act(verdict);
  }

  /** Asks at the index of `latest`. If voters lag, goes back to the indexes that they have named. */
  async #judge(latest: StateSummary | undefined, voters: readonly bigint[]): Promise<StateVerdict> {
    let own = latest;
    let asked = voters;
    let dispute: StateVerdict | undefined;
    for (let round = 0; round <= voters.length && own !== undefined; round++) {
      const { index }: StateSummary = own;
      const { verdict, answers }: Round = await this.#ask(own, asked);
      if (verdict.kind === "outvoted") return verdict;
      if (verdict.kind === "disputed") dispute ??= verdict;
      if (verdict.kind === "agreed") {
        this.#agreedIndex = Math.max(this.#agreedIndex, index);
        return dispute ?? verdict;
      }
      const earlier = [...answers.values()].map((one) => one.index).filter((one) => one < index);
      own = this.#options.history.upTo(Math.max(0, ...earlier));
      asked = [...answers.keys()];
    }
    return dispute ?? { kind: "unanswered" };
  }

  /** Resolves as soon as the answers decide, so that a silent minority delays nothing. */
  async #ask(own: StateSummary, asked: readonly bigint[]): Promise<Round> {
    const { network, state, memberId } = this.#options;
    const voters = state.members.list().filter(({ isLearner }) => !isLearner);
    const isVoter = voters.some(({ id }) => id === memberId);
    const answers = new Map<bigint, StateSummary>();
    const judge = (): StateVerdict =>
      judgeState({ own, isVoter, voters: voters.length, answers: [...answers.values()] });
    const decided = Promise.withResolvers<void>();
    // A voter may have been removed since the last round.
    const calls = voters
      .filter(({ id }) => asked.includes(id))
      .map(async ({ id }) => {
        const reply = await network.stateSummary(id, own.index);
        if (reply.kind === "value" && reply.value !== undefined) answers.set(id, reply.value);
        if (isDecided(judge())) decided.resolve();
      });
    await Promise.race([decided.promise, Promise.all(calls)]);
    return { verdict: judge(), answers };
  }

  #act(verdict: StateVerdict): void {
    const { logger, isStopped, spawn } = this.#options;
    const before = this.#verdict;
    if (isStopped() || before === "outvoted" || before === verdict.kind) return;
    this.#verdict = verdict.kind;
    if (verdict.kind === "agreed" || verdict.kind === "unanswered") return;
    const { own, other } = verdict;
    const fields = { "local-state": own, "remote-state": other };
    if (verdict.kind === "disputed") {
      logger.warn("a voter has another state, and no majority tells which is right", fields);
      return;
    }
    logger.error("a majority of the voters has another state than this member", fields);
    spawn(this.#stop(own.index, differences(own, other)));
  }

  async #stop(index: number, parts: readonly string[]): Promise<void> {
    const { time, isStopped, stopProcess } = this.#options;
    const found = `the state after entry ${index} differs from the majority's in: ${parts.join(", ")}`;
    const caveat =
      "If they have gone back to older copies, this member may hold the only copy of newer writes";
    const damage = new DamageError("state", `${found}. ${caveat}`);
    // Open streams would get wrong data during a wait, and wrong users could let anybody compact.
    const mayWait = !this.#isServing && !parts.includes("auth");
    const waitMs = mayWait ? alarmWaitMs(this.#options) : 0;
    if (waitMs > 0) await time.sleep(waitMs);
    if (!isStopped()) stopProcess(damage);
  }
}

/**
 * For how long an outvoted member runs on. Whoever turns on one of etcd's checks expects the alarm
 * CORRUPT, which the leader can raise only while the member answers. A rare check is not waited
 * for, because the member votes meanwhile. Only a member that is outvoted at startup waits, and
 * only if its users and roles match. It sends no snapshots meanwhile.
 */
function alarmWaitMs(checks: EtcdChecks): number {
  const compactMs = checks.checksCompactHashes ? checks.compactHashCheckMs : 0;
  const intervalMs = Math.min(...[checks.corruptCheckMs, compactMs].filter((ms) => ms > 0));
  return intervalMs <= ALARM_MS ? intervalMs + ALARM_MS : 0;
}
