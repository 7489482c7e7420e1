import type { StateSummary } from "../ports.ts";

/** What a comparison has shown about this member. */
export type StateVerdict =
  /** A majority of the voters has this member's state. */
  | { readonly kind: "agreed" }
  /** A majority of the voters shares another state. */
  | { readonly kind: "outvoted"; readonly own: StateSummary; readonly other: StateSummary }
  /** A voter has another state, and no majority tells who is right. */
  | { readonly kind: "disputed"; readonly own: StateSummary; readonly other: StateSummary }
  /** Too few answers could be compared, and none of them differs. */
  | { readonly kind: "unanswered" };

export interface StateFacts {
  readonly own: StateSummary;
  /** A learner has a copy of some leader's state, so its own summary is no vote. */
  readonly isVoter: boolean;
  /** The number of all voters, whether they have answered or not. */
  readonly voters: number;
  /** At most one answer of each other voter. Those at another index than `own` do not count. */
  readonly answers: readonly StateSummary[];
}

const PARTS = ["revision", "keys", "leases", "auth"] as const;

/** The names of the parts in which two summaries differ. */
export function differences(a: StateSummary, b: StateSummary): string[] {
  return PARTS.filter((part) => a[part] !== b[part]);
}

/** Judges this member's state. Further answers cannot change "agreed" or "outvoted". */
export function judgeState({ own, isVoter, voters, answers }: StateFacts): StateVerdict {
  const votes = [...(isVoter ? [own] : []), ...answers].filter(({ index }) => index === own.index);
  const votesFor = (summary: StateSummary): number =>
    votes.filter((vote) => differences(vote, summary).length === 0).length;
  if (votesFor(own) > voters / 2) return { kind: "agreed" };
  // A single voter does not outvote its learner, since either of the two may be wrong.
  const winner = votes.find((vote) => votesFor(vote) > Math.max(1, voters / 2));
  if (winner !== undefined) return { kind: "outvoted", own, other: winner };
  const other = votes.find((vote) => differences(vote, own).length > 0);
  return other === undefined ? { kind: "unanswered" } : { kind: "disputed", own, other };
}

export function isDecided({ kind }: StateVerdict): boolean {
  return kind === "agreed" || kind === "outvoted";
}
