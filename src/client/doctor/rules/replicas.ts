/** Findings on replicas: learners that a members file keeps, and that nobody should promote. */
import { counted } from "../../../common/base/index.ts";
import type { Examination, ExaminedMember } from "../examine.ts";
import { hasLeader } from "../../core/index.ts";
import { type Finding, nameOf, spanOf } from "./finding.ts";
import { absenceOf, LAG_ENTRIES_MAX, lagOf } from "./members.ts";
import { isAbsent } from "./presence.ts";
import { lacksQuorum, stallOf } from "./quorum.ts";

/** The threshold of the alert QuordReplicaIsBehind. */
const LAG_MS_MAX = 30_000;

export function replicas(examination: Examination): Finding[] {
  return examination.members
    .filter(({ replica }) => replica !== undefined)
    .map((member) => judge(member, examination));
}

function judge(member: ExaminedMember, examination: Examination): Finding {
  const { members } = examination;
  const [name, entries, ms] = [nameOf(member), lagOf(member, members), member.replica?.lagMs];
  const lag = lagText(entries, ms);
  const warning = (state: string, detail: string, next: string): Finding => ({
    check: "replica",
    level: "warning",
    title: `The replica ${state}`,
    detail,
    next,
  });
  if (isAbsent(member, members)) {
    const { title, seen, next } = absenceOf(member, examination);
    return warning(title, `${seen} ${lag} The voters do not need it.`, next);
  }
  const hasLostLeader = member.status !== undefined && !hasLeader(member);
  // A replica still names its last leader after that one is gone.
  if (lacksQuorum(examination)) {
    return warning(
      `${name} has no leader`,
      "It serves only serializable reads, of the data that it has.",
      "Bring the voters or the network back. Only if the voters are lost for good, stop the replica and run `quordutl takeover` on its data directory.",
    );
  }
  if (hasLostLeader || (entries ?? 0) >= LAG_ENTRIES_MAX || (ms ?? 0) > LAG_MS_MAX) {
    return warning(
      `${name} is behind`,
      `${lag} Its clients wait for their reads, or get old values.`,
      "After a restart, the replica catches up by itself. Otherwise check its disk, and the network between it and the leader.",
    );
  }
  const isServing = member.status !== undefined && stallOf(member) === undefined;
  return {
    check: "replica",
    level: "note",
    title: `${name} is a replica`,
    detail: `It ${isServing ? "serves clients, and " : ""}has no vote. ${lag}`,
    next: isServing ? "Nothing needs to be done." : "Its role needs no change.",
  };
}

function lagText(entries: number | undefined, ms: number | undefined): string {
  const span = (of: number): string => (of < 120_000 ? `${(of / 1000).toFixed(1)} s` : spanOf(of));
  if (entries !== undefined)
    return `Its lag is ${counted(entries, "write")}${ms === undefined ? "" : ` and ${span(ms)}`}.`;
  return ms === undefined
    ? "Its lag is unknown, because the leader could not be asked."
    : `It has not been up to date for at least ${span(ms)}.`;
}
