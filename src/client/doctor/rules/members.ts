/** Findings on who is in the cluster, and who answers. */
import { counted } from "../../../common/base/index.ts";
import type { Examination, ExaminedMember } from "../examine.ts";
import { type FailedEndpoint, isVoterWithLeader, type Reading, roleOf } from "../../core/index.ts";
import { adviceFor } from "./advice.ts";
import { hasSeveralClusters } from "./clusters.ts";
import { type Finding, listOf, nameOf, namesOf } from "./finding.ts";
import { isAbsent, majorityOf, presenceOf } from "./presence.ts";
import { isLeaderless, lacksQuorum, missingVoters } from "./quorum.ts";
import { situationsOf } from "./waits.ts";

/** etcd refuses requests at a member that has this many committed entries left to apply. */
export const LAG_ENTRIES_MAX = 5000;

export function leader(examination: Examination): Finding[] {
  const { members, failedEndpoints } = examination;
  const lost = [
    ...members.filter(isLeaderless).map(nameOf),
    ...failedEndpoints
      .filter(({ error }) => error.kind === "leaderless")
      .map(({ endpoint }) => endpoint),
  ];
  if (lost.length === 0) return [];
  if (members.some(isVoterWithLeader)) {
    const isStopped = lacksQuorum(examination);
    return lost.map((name) => ({
      check: "leader",
      level: isStopped ? "critical" : "warning",
      title: `${name} is cut off from the leader`,
      detail: isStopped
        ? "The leader is left without a majority, so nothing can be written."
        : "Other members have a leader. This one can neither write nor read current values.",
      next: "Check the network and the certificates between its peer URL and those of the others.",
    }));
  }
  const voters = members.filter(({ isLearner, peerUrls }) => !isLearner && peerUrls[0]);
  const silent = voters.filter((member) => !isLeaderless(member));
  const isSure = voters.length > 0 && silent.length < majorityOf(voters.length);
  return [
    {
      check: "leader",
      level: "critical",
      title: isSure ? "The cluster has no leader" : `No leader is known to ${listOf(lost)}`,
      detail: isSure
        ? `No leader is known to ${listOf(lost)}. Nothing can be written until a majority of the voters has elected one.`
        : "Nothing can be written there. Either the cluster has no leader, or the members that do not answer here have one among themselves.",
      // The other cluster may come from a takeover, which must not be made twice.
      next: hasSeveralClusters(examination)
        ? "First find out which of the clusters is the one to keep. If it is this one, run `quordctl doctor` with only its endpoints."
        : "An election takes seconds. If this lasts, look on each machine whether its member runs, and check the network between them. Only if a majority is lost for good, stop the member with the newest data, and run `quordutl takeover` there; see docs/guides/recovery.md.",
    },
  ];
}

export function absences(examination: Examination): Finding[] {
  const { members } = examination;
  const voters = members.filter(({ isLearner }) => !isLearner);
  const missing = missingVoters(members);
  const left = voters.length - missing.length;
  const count = `Without ${namesOf(missing)}, ${left} of ${counted(voters.length, "voter")} ${left === 1 ? "is" : "are"} left.`;
  const spare = left - majorityOf(voters.length);
  const isStopped = lacksQuorum(examination);
  const level = spare < 0 && isStopped ? "critical" : "warning";
  const margin = marginOf(spare, { isStopped });
  return voters
    .filter((member) => isAbsent(member, members))
    .map((member) => {
      const { title, seen, next } = absenceOf(member, examination);
      return { check: "member", level, title, detail: `${seen} ${count} ${margin}`, next };
    });
}

/** `spare` is the number of voters that are left beyond a majority. */
function marginOf(spare: number, { isStopped }: { readonly isStopped: boolean }): string {
  if (isStopped)
    return spare < 0 ? "That is not a majority." : "That is a majority, but it has no leader.";
  if (spare < 0) return "A leader is still known, so it may reach more voters than that.";
  if (spare === 0) return "One more failure stops the cluster.";
  return `The cluster survives ${counted(spare, "more failure")}.`;
}

/** The texts for an absent member. They claim only what its `Presence` proves. */
export function absenceOf(
  member: ExaminedMember,
  examination: Examination,
): { title: string; seen: string; next: string } {
  const [name, all, advice] = [nameOf(member), examination.members, adviceFor(examination)];
  const presence = presenceOf(member, all);
  if (presence === "unstarted") {
    return {
      title: `${name} was added, but has never started`,
      seen: member.isLearner ? "It has no vote." : "It counts as a voter.",
      next: `Start it, or ${advice.remove(member)}. If its process runs, add its client URL to \`--endpoints\`: it may have found its data damaged. If it ends or stays silent, read its log. If that says "another origin", the others have begun anew without its data. To go back to that data, and lose all that they have stored since, stop all members, and run \`quordutl takeover\` on this one.`,
    };
  }
  if (member.damage !== undefined) {
    return {
      title: `${name} does not ${member.isLearner ? "serve" : "vote"}`,
      seen: "It cannot use its data.",
      next: lacksQuorum(examination)
        ? "Keep its files, and start all voters that have their data."
        : "Keep the other members running until it serves again.",
    };
  }
  if (member.situation?.name === name && member.situation.state === "empty") {
    return {
      title: `${name} has lost its data`,
      seen: "Its process runs, and is empty.",
      next: "If its data is only not mounted, stop it and mount the data. Otherwise the leader replaces it, if the cluster has a quorum and the leader has the members file.",
    };
  }
  const { kind, reason } = member.error ?? {};
  const silence = kind === "stranger" ? "Another server is at its URL" : "It does not answer here";
  const here = kind === "plain" ? "" : `${silence} (${reason}). `;
  const witnesses = namesOf(all.filter(({ peers }) => peers !== undefined));
  const look =
    "Look on its machine whether it runs. If it does, read its log, and check the network";
  if (presence === "down") {
    return {
      title: `${name} is down`,
      seen: `${here}The leader has no connection to it.`,
      next: `${look} and the certificates between the members. If not, read its log, and start it again on its own data directory. Only if that is lost, ${advice.replace}.`,
    };
  }
  if (presence === "disconnected") {
    return {
      title: `${name} is down, or cut off from ${witnesses}`,
      seen: `${here}It has no connection to ${witnesses}, and no working leader could be asked.`,
      next: `${look} and the certificates between the members.`,
    };
  }
  return {
    title: `${name} cannot be reached from here`,
    seen: `${here}Most members answer, but none tells whether it is connected to this one.`,
    next: `${look} between this machine and its client URLs.`,
  };
}

/** Endpoints that do not work for this client, although their members may run. */
export function endpoints({ members, failedEndpoints }: Examination): Finding[] {
  const isAnyThere = [...members, ...failedEndpoints].some(
    ({ error }) => !["down", "tls", "plain", "unstarted", "standby"].includes(error?.kind ?? ""),
  );
  // If nothing answers, nothing is known of the members, but this client can no longer work.
  const kinds = isAnyThere ? ["tls"] : ["tls", "down"];
  const misses: FailedEndpoint[] = [
    ...members.flatMap(({ endpoint, error }) =>
      error && kinds.includes(error.kind) ? { endpoint, error } : [],
    ),
    // An endpoint of another cluster has answered, and `clusters` reports it.
    ...failedEndpoints.filter(({ error }) => ["down", "tls"].includes(error.kind)),
  ];
  return misses.map(({ endpoint, error: { kind, reason } }) => ({
    check: "endpoint",
    level: isAnyThere ? "warning" : "critical",
    title: kind === "tls" ? `TLS with ${endpoint} fails` : `No member answers at ${endpoint}`,
    detail: `${reason.charAt(0).toUpperCase()}${reason.slice(1)}.`,
    next:
      kind !== "tls"
        ? "Check `--endpoints` and the way there, such as a tunnel or a load balancer. Then look whether the member runs. If it does not start, its log says why; after an interrupted `quordutl takeover`, run that again."
        : reason.includes("x509: certificate has expired")
          ? "Renew the member's certificate, or its authority's. If they are valid, check this machine's clock."
          : "Check `--cacert`, `--cert` and `--key`, and the names in the member's certificate.",
  }));
}

/**
 * The number of entries that the leader has committed, and this member has not applied. For a
 * replica that does not answer, it is the leader's count. Undefined if neither is known.
 */
export function lagOf(
  { status, replica }: ExaminedMember,
  all: readonly Reading[],
): number | undefined {
  // Two members can claim to lead, because a leader that was cut off notices that only after a
  // moment. The highest of their indexes counts.
  const leaders = all.flatMap((each) => (roleOf(each) === "leader" ? each.status!.raftIndex : []));
  if (status === undefined || leaders.length === 0) return replica?.lagEntries;
  return Math.max(0, Math.max(...leaders) - status.raftAppliedIndex);
}

export function lag({ members }: Examination): Finding[] {
  return members.flatMap((member): Finding[] => {
    const entries = lagOf(member, members) ?? 0;
    if (member.isLearner || entries < LAG_ENTRIES_MAX) return [];
    return [
      {
        check: "lag",
        level: "warning",
        title: `${nameOf(member)} is ${counted(entries, "write")} behind`,
        detail: "Its clients wait for their reads, or get old values.",
        next: "After a restart it catches up by itself. Otherwise check its disk, its processor and its network.",
      },
    ];
  });
}

export function learners(examination: Examination): Finding[] {
  const { members } = examination;
  const advice = adviceFor(examination);
  return members
    .filter(({ isLearner, replica }) => isLearner && replica === undefined)
    .map((member) => {
      if (isAbsent(member, members)) {
        const { title, seen } = absenceOf(member, examination);
        return {
          check: "learner",
          level: "warning",
          title: `The learner ${title}`,
          detail: `${seen} It may be left from a replacement. By default, no other learner can be added.`,
          next: `Start it if it does not run, or ${advice.remove(member)}.`,
        };
      }
      const entries = lagOf(member, members);
      const behind = entries === undefined ? "" : ` It is ${counted(entries, "write")} behind.`;
      return {
        check: "learner",
        level: "note",
        title: `${nameOf(member)} is still a learner`,
        detail: `A learner copies the data, but has no vote, so it makes up for no failure.${behind}`,
        next: advice.promote(member),
      };
    });
}

export function voters(examination: Examination): Finding[] {
  const { members } = examination;
  const count = members.filter(({ isLearner, peerUrls }) => !isLearner && peerUrls[0]).length;
  if (count === 0 || count % 2 === 1) return [];
  // A members file replaces and adds voters one by one, so their number is even on the way.
  if (situationsOf(examination).some(({ waiting }) => waiting?.reason === "catching-up")) return [];
  const failures = count - majorityOf(count);
  const survives = failures === 0 ? "no failure" : counted(failures, "failure");
  return [
    {
      check: "voters",
      level: "warning",
      title: `The cluster has an even number of voters: ${count}`,
      detail: `With all voters running, it survives ${survives}, just as with ${count - 1}, and has one more member that can fail.`,
      next: afterReturn(members, adviceFor(examination).makeOdd(count)),
    },
  ];
}

/**
 * `quord 2.0.0` or `etcd 3.7.3`. Only the metrics tell the two apart. Without metrics the result is
 * `API 3.7.3`.
 */
export function programOf({ status, metrics }: ExaminedMember): string {
  if (metrics?.quordVersion) return `quord ${metrics.quordVersion}`;
  return `${metrics ? "etcd" : "API"} ${status?.version}`;
}

export function versions({ members }: Examination): Finding[] {
  const answering = members.filter(({ status }) => status !== undefined);
  const isKnown = answering.every(({ metrics }) => metrics !== undefined);
  const groups = Map.groupBy(answering, (each) =>
    isKnown ? programOf(each) : each.status!.version,
  );
  if (groups.size < 2) return [];
  const minors = new Set(answering.map(({ status }) => status!.version.split(".", 2).join(".")));
  const list = [...groups].map(([version, group]) => `${namesOf(group)}: ${version}`).join("; ");
  return [
    {
      check: "versions",
      level: minors.size > 1 ? "warning" : "note",
      title: "The members run different versions",
      detail: `${list}. What a client can do depends on the member that it reaches.`,
      next: afterReturn(members, "Finish the upgrade or the move, one member at a time."),
    },
  ];
}

/** While a voter is missing, to stop, add or remove another one may cost the quorum. */
function afterReturn(members: readonly ExaminedMember[], next: string): string {
  const missing = missingVoters(members);
  return missing.length === 0
    ? next
    : `First see to ${namesOf(missing)}. If this finding stays: ${next}`;
}
