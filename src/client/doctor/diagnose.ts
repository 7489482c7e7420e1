import type { Examination, ExaminedMember } from "./examine.ts";
import { advertised } from "./rules/advertised.ts";
import { AFTER_QUORUM } from "./rules/advice.ts";
import { type BackupReport, backupReport, backups } from "./rules/backup.ts";
import { certificates } from "./rules/certificates.ts";
import { clusters } from "./rules/clusters.ts";
import { damages } from "./rules/damage.ts";
import { comparison, uncheckedComparison } from "./rules/comparison.ts";
import {
  byLevel,
  type Check,
  type Finding,
  listOf,
  nameOf,
  type Unchecked,
} from "./rules/finding.ts";
import { absences, endpoints, lag, leader, learners, versions, voters } from "./rules/members.ts";
import { origins } from "./rules/origins.ts";
import { policies, uncheckedPolicies } from "./rules/policies.ts";
import { isAbsent, presenceOf } from "./rules/presence.ts";
import { lacksQuorum } from "./rules/quorum.ts";
import { replicas } from "./rules/replicas.ts";
import { shares } from "./rules/shares.ts";
import { stages, uncheckedStages } from "./rules/stages.ts";
import { alarms, compaction, disk, memory, quota, stalledDisks } from "./rules/storage.ts";
import { waits } from "./rules/waits.ts";

export interface Diagnosis {
  /**
   * The worst level of the findings, or "healthy" if there are none or only notes. It is "unknown"
   * if no member has reported its status and no finding is critical.
   */
  readonly verdict: "healthy" | "warning" | "critical" | "unknown";
  /** The findings, sorted by level with the worst first. */
  readonly findings: readonly Finding[];
  readonly unchecked: readonly Unchecked[];
  readonly backup: BackupReport;
}

/** Among findings of one level, this order puts causes before their effects. */
const RULES: readonly ((examination: Examination) => Finding[])[] = [
  clusters,
  certificates,
  damages,
  stalledDisks,
  waits,
  leader,
  alarms,
  comparison,
  absences,
  endpoints,
  backups,
  shares,
  quota,
  memory,
  policies,
  compaction,
  disk,
  lag,
  voters,
  learners,
  replicas,
  versions,
  advertised,
  origins,
  stages,
];

/** The checks whose advice allows for a lost quorum. That of all others waits until it is back. */
const WITHOUT_QUORUM: ReadonlySet<Check> = new Set([
  "clusters",
  "certificate",
  "damage",
  "disk",
  "members-file",
  "leader",
  "comparison",
  "member",
  "endpoint",
  "replica",
  "memory",
]);

/** Applies all rules. This is a pure function: even the current time comes from the examination. */
export function diagnose(examination: Examination): Diagnosis {
  const isStopped = lacksQuorum(examination);
  const deferred = (one: Finding): Finding =>
    isStopped && !WITHOUT_QUORUM.has(one.check) ? { ...one, next: AFTER_QUORUM } : one;
  const findings = RULES.flatMap((rule) => rule(examination).map(deferred)).sort(byLevel);
  const unchecked = [
    ...uncheckedOf(examination),
    ...uncheckedComparison(examination),
    ...uncheckedPolicies(examination),
    ...uncheckedStages(examination),
  ];
  const report = { findings, unchecked, backup: backupReport(examination) };
  const worst = findings[0]?.level ?? "note";
  const isSeen = examination.members.some(({ status }) => status !== undefined);
  if (!isSeen && worst !== "critical") return { verdict: "unknown", ...report };
  return { verdict: worst === "note" ? "healthy" : worst, ...report };
}

function uncheckedOf({ members, failedEndpoints, largest }: Examination): Unchecked[] {
  const refusals = failedEndpoints.filter(({ error }) =>
    ["denied", "refused"].includes(error.kind),
  );
  const gaps: Gap[] = [
    ...members.flatMap((member) => gapOf(member, members) ?? []),
    ...refusals.map(({ endpoint, error }) => ({ what: ALL, of: endpoint, cause: error.reason })),
  ];
  const unchecked = [...Map.groupBy(gaps, ({ what, cause }) => what + cause).values()].map(
    (same): Unchecked => ({
      what: `${same[0]!.what} ${listOf(same.map(({ of }) => of))}`,
      cause: same[0]!.cause,
    }),
  );
  const peerUrls = members.flatMap((member) => member.peerUrls);
  if (members.length === 0 && failedEndpoints.some(({ error }) => error.kind === "standby")) {
    unchecked.push({ what: "The cluster", cause: "no endpoint leads to a member that serves" });
  }
  if (members.length > 0 && peerUrls.length === 0) {
    unchecked.push({
      what: "The other members",
      cause: "no endpoint has returned the list of members",
    });
  }
  const hidesFiles = members.some(
    ({ status, metrics }) => status && !metrics?.certificateFiles.length,
  );
  if (hidesFiles && peerUrls.some((url) => /^(https|unixs):/.test(url))) {
    const cause = "they are not shown on the client port; read the files of `--peer-cert-file`";
    unchecked.push({ what: "The certificates between members", cause });
  }
  if (largest !== undefined && "reason" in largest) {
    unchecked.push({ what: "The largest prefix", cause: largest.reason });
  }
  return unchecked;
}

/** Something that could not be checked for one member or endpoint. `of` is its name. */
interface Gap extends Unchecked {
  readonly of: string;
}

const ALL = "The state of";

function gapOf(member: ExaminedMember, all: readonly ExaminedMember[]): Gap | undefined {
  const { error, metricsError, endpoint } = member;
  const of = nameOf(member);
  if (metricsError !== undefined) {
    const isTlsUnseen = member.certificates.length === 0 && endpoint.startsWith("https:");
    const what = `The ${isTlsUnseen ? "certificate, the " : ""}disk and the compaction of`;
    return { what, of, cause: metricsError };
  }
  // These errors are reported as findings, so they are not listed as unchecked.
  if (!error || error.kind === "tls" || error.kind === "leaderless" || isAbsent(member, all))
    return;
  if (error.kind !== "down" && error.kind !== "stranger")
    return { what: ALL, of, cause: error.reason };
  const cause =
    presenceOf(member, all) === "running"
      ? `the cluster says that it runs, but this machine does not reach it (${error.reason})`
      : `this machine does not reach it (${error.reason}), and no member tells whether it runs`;
  return { what: ALL, of, cause };
}
