import type { Message } from "../../../wire/proto/index.ts";
import type { Status } from "../../raft/index.ts";
import { type Report, reportIn } from "./report.ts";
import { Streak } from "./streak.ts";
import { type Follower, wouldKeepLead } from "./verdict.ts";

export interface FollowersOptions {
  readonly tickMs: number;
  readonly electionMs: number;
  readonly roleOf: (id: bigint) => Follower["role"];
}

interface Heard {
  report: Report;
  silentTicks: number;
  readonly starved: Streak;
  /** A commit index that the member has yet to reach. Then the present one takes its place. */
  goal: number;
  readonly behind: Streak;
  readonly fit: Streak;
}

/** Follows the progress of the members that have answered a heartbeat within an election timeout. */
export class Followers {
  readonly #options: FollowersOptions;
  readonly #heard = new Map<bigint, Heard>();

  constructor(options: FollowersOptions) {
    this.#options = options;
  }

  heartbeatAnswered(answer: Message): void {
    const earlier = this.#heard.get(answer.from) ?? {
      starved: new Streak(),
      goal: 0,
      behind: new Streak(),
      fit: new Streak(),
    };
    this.#heard.set(answer.from, { ...earlier, report: reportIn(answer), silentTicks: 0 });
  }

  /** To be called with each tick of raft's clock. A member that does not lead has no followers. */
  ticked({ progress, commit, lastIndex }: Status, own: Report): Follower[] {
    const { tickMs, electionMs, roleOf } = this.#options;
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
      if (match >= heard.goal) heard.goal = commit;
      heard.behind.ticked(match < heard.goal ? heard.goal : undefined);
      // Raft gives a transfer up unless the successor catches up within an election timeout.
      const keepsUp = heard.behind.ticks * tickMs < electionMs;
      heard.fit.ticked((keepsUp && wouldKeepLead(heard.report, own, electionMs)) || undefined);
      followers.push({
        ...heard.report,
        id,
        isVoter: !isLearner,
        role: roleOf(id),
        isAhead: match > commit,
        needsSnapshot,
        starvedMs: heard.starved.ticks * tickMs,
        fitMs: heard.fit.ticks * tickMs,
      });
    }
    return followers;
  }
}
