import type { Message } from "../../../wire/proto/index.ts";
import type { Status } from "../../raft/index.ts";
import { type Report, reportIn } from "./report.ts";
import { Streak } from "./streak.ts";
import type { Follower } from "./verdict.ts";

export interface FollowersOptions {
  readonly tickMs: number;
  readonly electionMs: number;
}

interface Heard {
  report: Report;
  silentTicks: number;
  readonly starved: Streak;
}

/** Follows the progress of the members that have answered a heartbeat within an election timeout. */
export class Followers {
  readonly #options: FollowersOptions;
  readonly #heard = new Map<bigint, Heard>();

  constructor(options: FollowersOptions) {
    this.#options = options;
  }

  heartbeatAnswered(answer: Message): void {
    const starved = this.#heard.get(answer.from)?.starved ?? new Streak();
    this.#heard.set(answer.from, { report: reportIn(answer), silentTicks: 0, starved });
  }

  /** To be called with each tick of raft's clock. A member that does not lead has no followers. */
  ticked({ progress, commit, lastIndex }: Status): Follower[] {
    const { tickMs, electionMs } = this.#options;
    const followers: Follower[] = [];
    for (const [id, heard] of this.#heard) {
      const known = progress.get(id);
      if (known === undefined || ++heard.silentTicks * tickMs > electionMs) {
        this.#heard.delete(id);
        continue;
      }
      const { match, state, isLearner } = known;
      const { activity } = heard.report;
      const needsSnapshot = state === "snapshot";
      // A member that makes no report may be receiving its snapshot.
      const isIdle = activity === "idle" || (activity === "unknown" && !needsSnapshot);
      heard.starved.ticked(isIdle && match < lastIndex ? match : undefined);
      followers.push({
        ...heard.report,
        id,
        isVoter: !isLearner,
        isAhead: match > commit,
        needsSnapshot,
        starvedMs: heard.starved.ticks * tickMs,
      });
    }
    return followers;
  }
}
