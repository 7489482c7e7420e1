import { after } from "../../common/timers/index.ts";
import type { Member } from "../../consensus/member/index.ts";
import { loopTime } from "../process/index.ts";
import type { TurnBudget } from "../grpc-and-json/index.ts";

/** When more proposals than this wait, requests of busy clients are read only every `BEHIND_MS`. */
const PROPOSALS_AHEAD_MAX = 1000;
const BEHIND_MS = 5;
/**
 * Time for the requests of busy clients in one turn of the event loop: `TURN_MS` while no proposal
 * is pending, and `TURN_MS_BESIDE_WRITES` otherwise.
 */
const TURN_MS = 4;
const TURN_MS_BESIDE_WRITES = 1;
/** The CPU time that a starved member adds to that. */
const OVERTIME_CPU_MS = 3;

interface Clock {
  turnHasLasted(ms: number): boolean;
  soon(work: () => void): void;
  later(ms: number, work: () => void): void;
}

const CLOCK: Clock = {
  turnHasLasted: (ms) => loopTime.turnHasLasted(ms),
  soon: (work) => loopTime.soon(work),
  later: after,
};

/**
 * Decides how much time of each turn goes to clients that send many requests at once. `Intake` in
 * `grpc-and-json` divides this time among the connections. Proposals that wait come first: the more
 * there are, the less time is left for new requests.
 */
export function clientTurnBudget(
  member: Pick<Member, "pendingProposals">,
  clock = CLOCK,
): TurnBudget {
  const isBehind = () => member.pendingProposals > PROPOSALS_AHEAD_MAX;
  const turnMs = () => (member.pendingProposals > 0 ? TURN_MS_BESIDE_WRITES : TURN_MS);
  return {
    turnIsSpent: () => isBehind() || clock.turnHasLasted(turnMs()),
    soon: (work) => {
      if (isBehind()) clock.later(BEHIND_MS, work);
      else clock.soon(work);
    },
  };
}

/**
 * Adds overtime to a budget. A starved member would otherwise read one piece in each of its few
 * turns. It gets none while committed entries wait, since more writes would only queue behind them.
 */
export function withOvertime(
  budget: TurnBudget,
  member: Pick<Member, "pendingProposals" | "hasUnappliedEntries" | "newOvertime">,
): TurnBudget {
  const overtime = member.newOvertime(OVERTIME_CPU_MS);
  const isBehind = () =>
    member.pendingProposals > PROPOSALS_AHEAD_MAX || member.hasUnappliedEntries;
  return {
    ...budget,
    turnIsSpent: () => budget.turnIsSpent() && (isBehind() || overtime.isSpent()),
  };
}
