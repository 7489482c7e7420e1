/** What the members have found when they compared their state. */
import type { Examination, ExaminedMember } from "../examine.ts";
import { type Finding, namesOf, type Unchecked } from "./finding.ts";

export function comparison(examination: Examination): Finding[] {
  const disputed = withResult(examination, "disputed");
  if (disputed.length === 0) return [];
  return [
    {
      check: "comparison",
      level: "critical",
      title: "The members' data differ, and no majority tells which is right",
      detail: `The comparison of the state at ${namesOf(disputed)} has found a voter with other data after the same entry. Nobody is stopped, so clients may get different answers.`,
      next: "Start the voters that are down, so that a majority decides. If that does not help, compare the keys, stop the member that is wrong, and use `quordctl member replace` on it. Do not restart the others before that.",
    },
  ];
}

/** Too few answers are no finding, since a sound cluster with members of etcd has them, too. */
export function uncheckedComparison(examination: Examination): Unchecked[] {
  const unanswered = withResult(examination, "unanswered");
  if (unanswered.length === 0) return [];
  const cause =
    "no majority of the voters could be compared with; the others are down, or run etcd or quord before 0.4.0";
  return [{ what: `The data of ${namesOf(unanswered)}`, cause }];
}

function withResult({ members }: Examination, result: string): ExaminedMember[] {
  return members.filter(({ metrics }) => metrics?.comparison === result);
}
