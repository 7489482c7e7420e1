import type { MemberRole } from "../../../state/cluster/index.ts";
import type { Report } from "./report.ts";

/** A lease clock may fall behind by this many election timeouts, so a hiccup costs no election. */
const CLOCK_LAG_TIMEOUTS = 2;
/** A leader counts as slower than another member when it is delayed by this factor more. */
const SLOWER_FACTOR = 2;
/** A member with the role "follower" hands over to one that was fit for this many timeouts. */
const FIT_TIMEOUTS = 10;

/** What the leader knows about a member that answers its heartbeats. */
export interface Follower extends Report {
  readonly id: bigint;
  readonly isVoter: boolean;
  readonly role: MemberRole | undefined;
  /** Whether it has stored an entry that is not committed yet. */
  readonly isAhead: boolean;
  readonly needsSnapshot: boolean;
  /** For how long it has lacked entries and stored none, although it was not busy. */
  readonly starvedMs: number;
  /** For how long it has kept up with the log, and `wouldKeepLead` has held. */
  readonly fitMs: number;
}

/** What the leader knows about its cluster at one tick. */
export interface LeaderFacts {
  /** The number of voters, with the leader and those that do not answer. */
  readonly voters: number;
  readonly followers: readonly Follower[];
  /** "hanging": a file call is overdue. "blocking": entries wait for it, too. */
  readonly disk: "working" | "hanging" | "blocking";
  /** For how long entries have waited while none was committed. */
  readonly uncommittedMs: number;
  /** How much time the lease clock has lately lost, because this member stood still. */
  readonly clockLagMs: number;
  /** The members for whose snapshot this one has already offered its lead. */
  readonly offeredFor: ReadonlySet<bigint>;
  /** Set if this member has the role "follower", and has not lately handed over because of that. */
  readonly wantsToFollow: boolean;
}

export interface Timeouts {
  readonly electionMs: number;
  readonly requestTimeoutMs: number;
}

/** `reason` completes the sentence "The leader hands over because …". */
export type Verdict =
  | { readonly kind: "stay" }
  /** A transfer needs a successor with the whole log. Without one, the leader can only step down. */
  | { readonly kind: "step down"; readonly reason: string }
  | {
      readonly kind: "transfer";
      readonly reason: string;
      readonly to: readonly bigint[];
      /** The member that waits for a snapshot, if that is the reason. */
      readonly receiver?: bigint;
    }
  /** A transfer by a leader that does its job, but has the role "follower". */
  | { readonly kind: "yield"; readonly reason: string; readonly to: readonly bigint[] };

/**
 * Decides whether a leader keeps its lead. A failure at its job comes before its role.
 *
 * Invariant: each verdict is a step that raft allows a leader at any time, so a wrong one costs an
 * election and no data. A failing leader leaves only if the other voters are a quorum without it.
 */
export function judgeLeader(facts: LeaderFacts, timeouts: Timeouts): Verdict {
  const verdict = judgeWork(facts, timeouts);
  if (verdict.kind !== "stay" || !facts.wantsToFollow) return verdict;
  const { followers } = facts;
  const isArriving = (follower: Follower): boolean =>
    awaitsSnapshot(follower) && follower.activity === "busy";
  // The next leader would begin the snapshot again, and may be the one that could not send it.
  if (followers.some(isArriving)) return verdict;
  const to = followers
    .filter(({ isVoter, role }) => isVoter && role === undefined)
    .filter(({ fitMs }) => fitMs >= FIT_TIMEOUTS * timeouts.electionMs)
    .map(({ id }) => id);
  return to.length === 0 ? verdict : { kind: "yield", reason: "it is listed as a follower", to };
}

/**
 * Whether `judgeWork` would leave the lead with a member, rather than give it back to this leader.
 * A member's delay is at least its clock's lag, and must leave an election timeout to spare.
 */
export function wouldKeepLead(member: Report, leader: Report, electionMs: number): boolean {
  const delayMsMax = lagAllowedMs(leader.delayMs, electionMs) - electionMs;
  return member.activity !== "stalled" && member.delayMs <= delayMsMax;
}

/**
 * A leader that fails at its job gives the lead up, if enough other voters for a majority do not
 * have the same problem. So the lead stays where all members are equally slow, and in a cluster of
 * two voters.
 */
function judgeWork(facts: LeaderFacts, timeouts: Timeouts): Verdict {
  const { followers, disk, uncommittedMs, clockLagMs, offeredFor } = facts;
  const { electionMs, requestTimeoutMs } = timeouts;
  const isMajority = (some: readonly Follower[]): boolean => 2 * some.length > facts.voters;
  const isStarved = ({ starvedMs }: Follower): boolean => starvedMs >= requestTimeoutMs;

  const sound = followers.filter(({ isVoter, activity }) => isVoter && activity !== "stalled");
  if (!isMajority(sound)) return { kind: "stay" };

  const blameless = sound.filter((follower) => follower.isAhead || isStarved(follower));
  if (uncommittedMs >= requestTimeoutMs && sound.some(isStarved) && isMajority(blameless)) {
    return { kind: "step down", reason: "its heartbeats reach a majority, but its entries do not" };
  }
  if (disk === "blocking") return transfer(sound, "its disk is stalled");

  const faster = sound.filter(({ delayMs }) => clockLagMs > lagAllowedMs(delayMs, electionMs));
  if (isMajority(faster)) return transfer(faster, "its lease clock falls behind");

  // The fault may lie with the receiver's link. Then no leader does better, so each tries once.
  const receiver = followers
    .filter((follower) => awaitsSnapshot(follower) && !offeredFor.has(follower.id))
    .find((follower) => disk === "hanging" || isStarved(follower));
  if (receiver === undefined) return { kind: "stay" };
  const undelayed = sound.filter(({ delayMs }) => delayMs < requestTimeoutMs / SLOWER_FACTOR);
  const verdict = transfer(undelayed, "it cannot send a snapshot");
  return verdict.kind === "transfer" ? { ...verdict, receiver: receiver.id } : verdict;
}

/** How far a leader's lease clock may fall behind, beside a member that has this delay. */
const lagAllowedMs = (delayMs: number, electionMs: number): number =>
  CLOCK_LAG_TIMEOUTS * electionMs + SLOWER_FACTOR * delayMs;

/** A replica does not count, because its trouble must not pause the voters' writes. */
const awaitsSnapshot = ({ needsSnapshot, role }: Follower): boolean =>
  needsSnapshot && role !== "replica";

function transfer(candidates: readonly Follower[], reason: string): Verdict {
  const to = candidates.filter(({ needsSnapshot }) => !needsSnapshot).map(({ id }) => id);
  return to.length === 0 ? { kind: "stay" } : { kind: "transfer", reason, to };
}
