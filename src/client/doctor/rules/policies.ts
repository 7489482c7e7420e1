/** Findings on policies and their audit lines. */
import { counted, formatBytes, readableKey, textToBytes } from "../../../common/base/index.ts";
import { formatSize, type Policy, readStoredPolicy } from "../../../wire/policy/index.ts";
import type { api } from "../../../wire/proto/index.ts";
import type { Examination, ExaminedMember } from "../examine.ts";
import { type Finding, listOf, nameOf, namesOf, percentOf, type Unchecked } from "./finding.ts";
import { quotaOf } from "./storage.ts";

const NEAR_SHARE = 0.8;
/**
 * The database file takes up to this many times the bytes that a policy counts, as with values just
 * above half a page. Only pairs of a few bytes take more.
 */
const FILE_FACTOR = 2;
/** A finding describes this many policies, and counts the others. */
const NAMED_MAX = 5;
/** After this time, dropped audit lines are only a note, so that no restart has to end the warning. */
const RECENT_MS = 3600 * 1000;

type Known = Omit<api.PolicyStatus, "policy"> & { readonly policy: Policy };

export function policies({ members, nowMs }: Examination): Finding[] {
  const known = newestList(members).flatMap((status): Known[] => {
    const { policy } = readStoredPolicy(textToBytes(status.policy));
    return policy === undefined ? [] : [{ ...status, policy }];
  });
  return [
    ...unenforced(members),
    ...broken(members),
    ...nearLimits(known),
    ...tooWide(known, members),
    ...members.flatMap((member) => droppedLines(member, nowMs)),
  ];
}

export function uncheckedPolicies({ members }: Examination): Unchecked[] {
  if (!hasPolicies(members)) return [];
  return members.flatMap((member) => {
    const audits = ({ policy }: api.PolicyStatus): boolean =>
      readStoredPolicy(textToBytes(policy)).policy?.audit !== undefined;
    if (member.metricsError !== undefined && listOfMember(member).some(audits))
      return { what: `The audit lines of ${nameOf(member)}`, cause: member.metricsError };
    if (member.enforcement?.kind !== "unknown") return [];
    return { what: `The policies of ${nameOf(member)}`, cause: member.enforcement.reason };
  });
}

const listOfMember = ({ enforcement }: ExaminedMember): readonly api.PolicyStatus[] =>
  enforcement?.kind === "enforces" ? enforcement.policies : [];

/** The policies of the enforcing member that has applied the most. */
function newestList(members: readonly ExaminedMember[]): readonly api.PolicyStatus[] {
  const [newest] = members
    .filter(({ enforcement }) => enforcement?.kind === "enforces")
    .sort((a, b) => b.status!.header.revision - a.status!.header.revision);
  return newest === undefined ? [] : listOfMember(newest);
}

function hasPolicies(members: readonly ExaminedMember[]): boolean {
  const isStored = ({ enforcement }: ExaminedMember) =>
    enforcement?.kind === "ignores" && enforcement.stored > 0;
  return newestList(members).length > 0 || members.some(isStored);
}

function unenforced(members: readonly ExaminedMember[]): Finding[] {
  const ignoring = members.filter(({ enforcement }) => enforcement?.kind === "ignores");
  if (ignoring.length === 0 || !hasPolicies(members)) return [];
  const names = namesOf(ignoring);
  return [
    {
      check: "policy-member",
      level: "warning",
      title: `${names} ${ignoring.length === 1 ? "does" : "do"} not enforce policies`,
      detail: `The cluster has policies, but etcd ignores them. Requests through ${names} pass every limit and schema, and get no line in the audit log.`,
      next: "Run quord on all members. Until then, give clients only the endpoints of members that enforce policies.",
    },
  ];
}

/** Members of different versions may understand different parts, so all of them are heard. */
function broken(members: readonly ExaminedMember[]): Finding[] {
  const faulty = members.flatMap(listOfMember).filter(({ problems }) => problems.length > 0);
  const distinct = [...new Map(faulty.map((status) => [status.name, status])).values()];
  if (distinct.length === 0) return [];
  const sentences = distinct.map(
    ({ name, policy, problems }) =>
      `${policy === "" ? "Nothing" : "Only a part"} of ${name} is enforced: ${problems.join("; ")}.`,
  );
  return [
    {
      check: "policy-problem",
      level: "warning",
      title:
        distinct.length === 1
          ? `The policy ${distinct[0]!.name} is not valid`
          : `${distinct.length} policies are not valid`,
      detail: firstOf(sentences),
      next: "If some members run an older release, upgrade them. Otherwise write it again with `quordctl policy set`, which checks it, or remove it with `quordctl del quord-policies/NAME`.",
    },
  ];
}

function droppedLines(member: ExaminedMember, nowMs: number): Finding[] {
  const { droppedAuditLines = 0, auditDroppedAtMs = 0 } = member.metrics ?? {};
  if (droppedAuditLines === 0) return [];
  const isPast = auditDroppedAtMs > 0 && nowMs - auditDroppedAtMs > RECENT_MS;
  return [
    {
      check: "audit",
      level: isPast ? "note" : "warning",
      title: `${nameOf(member)} has dropped ${counted(droppedAuditLines, "audit line")}`,
      detail: `Since its start, it has served calls while the output of their lines failed or was stuck.${isPast ? " It has dropped none in the last hour." : ""}`,
      next: "Check the output of `--audit-log`, or else of `--log-outputs`: free space, the right to write its folder, the reader of a pipe. `quordctl history` shows the writes that are not compacted.",
    },
  ];
}

interface Use extends Known {
  readonly rule: "maxBytes" | "maxKeys";
  readonly share: number;
  readonly figures: string;
}

function usesOf(known: Known): Use[] {
  const { keys, storedBytes, policy } = known;
  const use = (rule: Use["rule"], used: number, figures: (max: number) => string): Use[] => {
    const max = policy[rule];
    // A limit of 0 closes a prefix on purpose, so it is never near.
    return max ? [{ ...known, rule, share: used / max, figures: figures(max) }] : [];
  };
  return [
    ...use("maxBytes", storedBytes, (max) => `${formatSize(storedBytes)} of ${formatSize(max)}`),
    ...use("maxKeys", keys, (max) => `${keys.toLocaleString("en-US")} of ${counted(max, "key")}`),
  ];
}

function nearLimits(known: readonly Known[]): Finding[] {
  const near = known
    .filter(({ isCounted }) => isCounted)
    .flatMap(usesOf)
    .filter(({ share }) => share >= NEAR_SHARE)
    .sort((a, b) => b.share - a.share);
  return [...Map.groupBy(near, ({ policy }) => policy.mode)].map(([mode, uses]): Finding => {
    const { name, rule, share } = uses[0]!;
    const sentences = uses.map(
      (use) => `${prefixOf(use.policy)} has ${use.figures} (policy ${use.name}).`,
    );
    const effect =
      mode === "warn"
        ? "With mode: warn, writes beyond the limit are only counted and logged."
        : "Writes that would pass the limit are refused.";
    const hasBytes = uses.some((use) => use.rule === "maxBytes");
    const compact = hasBytes
      ? " Old and deleted values count until root discards them with `quordctl compaction REVISION`, so roll back first what you want back."
      : "";
    return {
      check: "policy-limit",
      level: mode === "warn" ? "note" : "warning",
      title: `The policy ${name} is at ${percentOf(share)} of its ${rule}`,
      detail: `${firstOf(sentences)} ${effect}`,
      next: `See what fills the prefix with \`quordctl usage PREFIX\`. Delete keys, or have an administrator raise the limit with \`quordctl policy set\`.${compact}`,
    };
  });
}

const prefixOf = ({ prefix }: Policy): string =>
  prefix === "" ? "The whole store" : readableKey(textToBytes(prefix));

/** One limit above the quota is a mistake. A sum above it may be a choice, so it is only a note. */
function tooWide(known: readonly Known[], members: readonly ExaminedMember[]): Finding[] {
  const quota = Math.min(...members.map((member) => quotaOf(member) ?? Infinity));
  const limits = outermostLimits(known).sort((a, b) => b.maxBytes - a.maxBytes);
  const sum = limits.reduce((total, { maxBytes }) => total + maxBytes, 0);
  const safe = quota / FILE_FACTOR;
  if (sum <= safe) return [];
  const names = limits.slice(0, NAMED_MAX).map(({ name }) => name);
  if (limits.length > NAMED_MAX) names.push(`${limits.length - NAMED_MAX} more`);
  return [
    {
      check: "policy-quota",
      level: limits[0]!.maxBytes > safe ? "warning" : "note",
      title: "The policies' limits do not protect the quota",
      detail: `By maxBytes, ${listOf(names)} may store ${formatSize(sum)}. The database file can take ${FILE_FACTOR} times the counted bytes, so it can reach its quota of ${formatBytes(quota)} first, and then the whole cluster refuses writes.`,
      next: `Keep the sum of the limits below ${formatSize(safe)} with \`quordctl policy set\`, or raise \`--quota-backend-bytes\`.`,
    },
  ];
}

/** The enforced limits of bytes that lie within no other. Of two on one prefix, the lower counts. */
function outermostLimits(known: readonly Known[]): { name: string; maxBytes: number }[] {
  const limits = known
    .flatMap(({ name, policy: { prefix, maxBytes, mode } }) =>
      maxBytes === undefined || mode === "warn" ? [] : { name, prefix, maxBytes },
    )
    .sort((a, b) =>
      a.prefix === b.prefix ? a.maxBytes - b.maxBytes : a.prefix < b.prefix ? -1 : 1,
    );
  const outermost: typeof limits = [];
  for (const limit of limits) {
    const last = outermost.at(-1);
    if (last === undefined || !limit.prefix.startsWith(last.prefix)) outermost.push(limit);
  }
  return outermost;
}

function firstOf(sentences: readonly string[]): string {
  const rest = sentences.length - NAMED_MAX;
  const more = rest > 0 ? ` quordctl policy list shows ${rest} more.` : "";
  return sentences.slice(0, NAMED_MAX).join(" ") + more;
}
