import type { Message } from "../../../wire/proto/index.ts";
import { idToHex } from "../../../state/cluster/index.ts";
import { NONE, type RawNode, type Status } from "../../raft/index.ts";
import type { LeaderTransfer } from "../leader/leader-transfer.ts";
import type { BasicLogger } from "../ports.ts";
import type { DiskMonitor } from "./disk-monitor.ts";
import { Followers, type FollowersOptions } from "./followers.ts";
import { OwnProgress, type OwnProgressOptions } from "./own-progress.ts";
import { withReport } from "./report.ts";
import { Streak } from "./streak.ts";
import { judgeLeader, type LeaderFacts, type Verdict } from "./verdict.ts";

/**
 * A leader that has stepped down has the longest log, and would win again. So it leaves the others
 * this many election timeouts to elect one of them.
 */
const ABSTAIN_TIMEOUTS = 4;
/**
 * The election timeouts between two hand-overs for the role "follower", each of which pauses
 * writes. The pause doubles while the lead keeps coming back, as when the successor fails only as
 * a leader, or has another members file.
 */
const YIELD_TIMEOUTS = { first: 60, max: 960 };

export interface HealthMonitorOptions extends OwnProgressOptions, FollowersOptions {
  readonly memberId: bigint;
  readonly node: Pick<RawNode, "abstain" | "status" | "stepDown">;
  readonly diskMonitor: OwnProgressOptions["diskMonitor"] &
    Pick<DiskMonitor, "isBlocking" | "isStalled">;
  readonly leaderTransfer: Pick<LeaderTransfer, "isResigning" | "resign">;
  readonly logger: Pick<BasicLogger, "warn">;
  readonly spawn: (work: Promise<unknown>) => void;
  readonly wake: () => void;
}

/** Gathers the facts for `judgeLeader` at each tick, and carries its verdict out. */
export class HealthMonitor {
  readonly #options: HealthMonitorOptions;
  readonly #own: OwnProgress;
  readonly #followers: Followers;
  /** Unlike the disk monitor's count, this one ignores what other leaders say they have committed. */
  readonly #uncommitted = new Streak();
  readonly #offeredFor = new Set<bigint>();
  #abstainsUntil = Number.NEGATIVE_INFINITY;
  #yieldsFrom = Number.NEGATIVE_INFINITY;
  #yieldPauseMs = 0;

  constructor(options: HealthMonitorOptions) {
    this.#options = options;
    this.#own = new OwnProgress(options);
    this.#followers = new Followers(options);
  }

  /** Adds the report of this member to its answer to a heartbeat. */
  reported(answer: Message): Message {
    return withReport(answer, this.#own.report);
  }

  heartbeatAnswered(answer: Message): void {
    this.#followers.heartbeatAnswered(answer);
  }

  /** To be called with each tick of raft's clock, after the disk monitor. */
  ticked(): void {
    const { node, diskMonitor, time } = this.#options;
    const status = node.status();
    this.#own.ticked();
    if (status.softState.lead !== NONE) this.#abstainsUntil = Number.NEGATIVE_INFINITY;
    const facts = this.#observe(status);
    if (status.softState.role === "leader") this.#act(judgeLeader(facts, this.#options));
    const isUnfit = diskMonitor.isBlocking || diskMonitor.refusal !== undefined;
    node.abstain(isUnfit || time.now() < this.#abstainsUntil);
  }

  #observe(status: Status): LeaderFacts {
    const { diskMonitor, tickMs, roleOf, memberId, time } = this.#options;
    const { commit, lastIndex, configuration, progress } = status;
    this.#uncommitted.ticked(commit < lastIndex ? commit : undefined);
    for (const id of this.#offeredFor) {
      if (progress.get(id)?.state === "replicate") this.#offeredFor.delete(id);
    }
    return {
      voters: configuration.voters.incoming.length,
      followers: this.#followers.ticked(status, this.#own.report),
      disk: diskMonitor.isBlocking ? "blocking" : diskMonitor.isStalled ? "hanging" : "working",
      uncommittedMs: this.#uncommitted.ticks * tickMs,
      clockLagMs: this.#own.clockLagMs,
      offeredFor: this.#offeredFor,
      wantsToFollow: roleOf(memberId) === "follower" && time.now() >= this.#yieldsFrom,
    };
  }

  #act(verdict: Verdict): void {
    const { node, leaderTransfer, logger, memberId, time, electionMs, spawn, wake } = this.#options;
    if (verdict.kind === "stay" || leaderTransfer.isResigning) return;
    logger.warn("the leader hands over, since the other members would do better", {
      "local-member-id": idToHex(memberId),
      reason: verdict.reason,
    });
    if (verdict.kind === "step down") {
      this.#abstainsUntil = time.now() + ABSTAIN_TIMEOUTS * electionMs;
      node.stepDown();
      wake();
      return;
    }
    if (verdict.kind === "yield") this.#pauseYielding();
    else if (verdict.receiver !== undefined) this.#offeredFor.add(verdict.receiver);
    spawn(leaderTransfer.resign(verdict.to));
  }

  #pauseYielding(): void {
    const { time, electionMs } = this.#options;
    const isRepeated = time.now() < this.#yieldsFrom + this.#yieldPauseMs;
    this.#yieldPauseMs = isRepeated
      ? Math.min(2 * this.#yieldPauseMs, YIELD_TIMEOUTS.max * electionMs)
      : YIELD_TIMEOUTS.first * electionMs;
    this.#yieldsFrom = time.now() + this.#yieldPauseMs;
  }
}
