import type { Report } from "./report.ts";

/** A lease clock may fall behind by this many election timeouts, so a hiccup costs no election. */
const CLOCK_LAG_TIMEOUTS = 2;
/** A leader counts as slower than another member when it is delayed by this factor more. */
const SLOWER_FACTOR = 2;

/** What the leader knows about a member that answers its heartbeats. */
export interface Follower extends Report {
  readonly id: bigint;
  readonly isVoter: boolean;
  /** Whether it has stored an entry that is not committed yet. */
  readonly isAhead: boolean;
  readonly needsSnapshot: boolean;
  /** For how long it has lacked entries and stored none, although it was not busy. */
  readonly starvedMs: number;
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
    };

/**
 * Decides whether a leader keeps its lead. It gives the lead up only if it fails at its job, and
 * enough other voters for a majority do not have the same problem. So the lead stays where all
 * members are equally slow, and in a cluster of two voters.
 */
export function judgeLeader(facts: LeaderFacts, timeouts: Timeouts): Verdict {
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

  const excessLagMs = clockLagMs - CLOCK_LAG_TIMEOUTS * electionMs;
  const faster = sound.filter(({ delayMs }) => SLOWER_FACTOR * delayMs < excessLagMs);
  if (isMajority(faster)) return transfer(faster, "its lease clock falls behind");

  // The fault may lie with the receiver's link. Then no leader does better, so each tries once.
  const receiver = followers
    .filter(({ id, needsSnapshot }) => needsSnapshot && !offeredFor.has(id))
    .find((follower) => disk === "hanging" || isStarved(follower));
  if (receiver === undefined) return { kind: "stay" };
  const undelayed = sound.filter(({ delayMs }) => delayMs < requestTimeoutMs / SLOWER_FACTOR);
  const verdict = transfer(undelayed, "it cannot send a snapshot");
  return verdict.kind === "transfer" ? { ...verdict, receiver: receiver.id } : verdict;
}

function transfer(candidates: readonly Follower[], reason: string): Verdict {
  const to = candidates.filter(({ needsSnapshot }) => !needsSnapshot).map(({ id }) => id);
  return to.length === 0 ? { kind: "stay" } : { kind: "transfer", reason, to };
}
