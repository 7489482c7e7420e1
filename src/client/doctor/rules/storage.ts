/** Findings on the database, the disk under it, and memory. */
import { formatBytes, readableKey } from "../../../common/base/index.ts";
import { formatSize } from "../../../wire/policy/index.ts";
import type { Largest } from "../contents.ts";
import type { Examination, ExaminedMember } from "../examine.ts";
import type { Buckets } from "../metrics.ts";
import { adviceFor } from "./advice.ts";
import { keepOneMember } from "./comparison.ts";
import { counted, DAY_MS, type Finding, nameOf, namesOf, percentOf, spanOf } from "./finding.ts";
import { lacksQuorum, stallOf } from "./quorum.ts";
import { sentenceOnHolder } from "./shares.ts";

const QUOTA_SHARE = { warning: 0.8, critical: 0.95 };
/**
 * If at least this share of the database file would be freed by a defragmentation, the advice is
 * to defragment, and not to delete keys or raise the quota.
 */
const FREE_SHARE = 0.3;

/**
 * The numbers of overwritten values from which the lack of compaction is reported. The level
 * `warning` also needs a day without compaction.
 */
const OLD_VALUES = { note: 1000, warning: 100_000 };
/**
 * With this share of the quota in use, a finding on the lack of compaction is a warning instead of
 * a note.
 */
const UNCOMPACTED_QUOTA_SHARE = 0.25;

/**
 * A disk is slow if `share` of the log's syncs, and at least `count`, took longer than `seconds`.
 * Above 100 ms a sync outlasts a heartbeat. `count` keeps a few slow syncs just after a member's
 * start from causing a finding.
 */
const SLOW_SYNCS = [
  { seconds: 0.128, share: 0.01, count: 10 },
  { seconds: 0.016, share: 0.5, count: 50 },
];

const COMPACT = "`quordctl compaction REVISION`";
/** It waits for each member until that is done. */
const DEFRAG = "`quordctl defrag --cluster`";
const MAKE_SPACE = `As root, delete the keys that you can spare, and export the old values that you may want back. Read the present revision from \`quordctl endpoint status -w fields\`, discard the history with \`quordctl compaction REVISION --physical --command-timeout=10m\`, and run ${DEFRAG}.`;
/** For members that compact, defragment and clear the alarm by themselves. */
const DELETE_KEYS =
  "Delete the keys that you can spare, which `quordctl usage` helps to find, or raise `--quota-backend-bytes` on all members. The members remove old values by themselves, and take writes when there is room.";
const DISARM = "`quordctl alarm disarm`";

export interface Alarm {
  /** NOSPACE or CORRUPT. */
  readonly type: string;
  /** The name of the member that has raised it, or its id. */
  readonly member: string;
}

/** Alarms are read from the statuses, because listing them needs a leader. */
export function alarmsOf(members: readonly ExaminedMember[]): Alarm[] {
  const texts = new Set(members.flatMap(({ status }) => status?.errors ?? []));
  return [...texts].flatMap((text) => {
    const [, digits = "0", type] = /(?:memberID:(\d+)\s+)?alarm:(\w+)/.exec(text) ?? [];
    const member = members.find(({ id }) => id === BigInt(digits));
    return type ? { type, member: member ? nameOf(member) : BigInt(digits).toString(16) } : [];
  });
}

export function alarms(examination: Examination): Finding[] {
  const { members, largest } = examination;
  return [...Map.groupBy(alarmsOf(members), ({ type }) => type)].map(([type, raised]) => {
    const where = `The alarm ${type} is raised for ${raised.map(({ member }) => member).join(", ")}.`;
    if (type === "NOSPACE") {
      const hasRoom = members.every(
        (one) => one.status && quotaOf(one) && shareOf(one) < QUOTA_SHARE.warning,
      );
      return {
        check: "alarm",
        level: "critical",
        title: `The database ${hasRoom ? "was" : "is"} full: writes are refused`,
        detail: `${where} Keys can only be read and deleted.${sentenceOnDefrag(members)}${sentenceOn(largest)}${sentenceOnHolder(members)}`,
        next: hasRoom
          ? `The files have room now, so run ${DISARM}. If the alarm returns, make more room: ${makeRoom(members) ? DELETE_KEYS : MAKE_SPACE}`
          : spaceAdvice(members) + (makeRoom(members) ? "" : ` Then run ${DISARM}.`),
      };
    }
    return {
      check: "alarm",
      level: "critical",
      title: type === "CORRUPT" ? "The members' data differ" : `The alarm ${type} is raised`,
      detail: `${where} The cluster refuses requests until it is cleared.`,
      next: `Compare the members with \`quordctl endpoint hashkv --cluster\`. ${keepOneMember(examination)} Finally run ${DISARM}.`,
    };
  });
}

/**
 * The quota of the member's database, in bytes. Undefined if the member has no quota, or does not
 * report it.
 */
export function quotaOf({ status, metrics }: ExaminedMember): number | undefined {
  // The status has the quota since etcd 3.6.
  const bytes = status?.dbSizeQuota || metrics?.quotaBytes || 0;
  return bytes > 0 ? bytes : undefined;
}

const shareOf = (member: ExaminedMember): number =>
  (member.status?.dbSize ?? 0) / (quotaOf(member) ?? Infinity);

/** A busy store can fill its file with the last hour of history, which makes room for writes. */
function isNearQuota(member: ExaminedMember): boolean {
  const { status, metrics } = member;
  const freeableBytes = metrics?.compactsOnLowSpace ? metrics.historyBytes : 0;
  const bytes = freeableBytes > 0 ? (status?.dbSizeInUse ?? 0) - freeableBytes : status?.dbSize;
  return (bytes ?? 0) >= QUOTA_SHARE.warning * (quotaOf(member) ?? Infinity);
}

const hasNoSpace = (members: readonly ExaminedMember[]): boolean =>
  alarmsOf(members).some(({ type }) => type === "NOSPACE");

/** Whether `alarms` or `quota` has a finding that can name the largest prefix. */
export const isFilling = (members: readonly ExaminedMember[]): boolean =>
  hasNoSpace(members) || members.some(isNearQuota);

/** A prefix is shown up to this length. */
const PREFIX_BYTES_MAX = 200;

/** A sentence with a leading space, or nothing if the largest prefix is not known. */
function sentenceOn(largest: Largest | undefined): string {
  if (largest === undefined || "reason" in largest) return "";
  const { prefix, keys, currentBytes, storedBytes } = largest.row;
  const cut = prefix.length > PREFIX_BYTES_MAX ? "…" : "";
  const name = readableKey(prefix.subarray(0, PREFIX_BYTES_MAX)) + cut;
  const share = percentOf(storedBytes / largest.totalBytes);
  return ` The largest prefix is ${name}, with ${share} of the stored bytes: ${formatSize(storedBytes)} in ${counted(keys, "key")}, of which ${formatSize(storedBytes - currentBytes)} are old values.`;
}

export function quota({ members, largest }: Examination): Finding[] {
  const full = members.filter(isNearQuota);
  if (full.length === 0) return [];
  const worst = fullestOf(full)!;
  const sizes = `${formatBytes(worst.status!.dbSize)} of ${formatBytes(quotaOf(worst)!)}`;
  const causes = sentenceOnDefrag(members) + sentenceOn(largest) + sentenceOnHolder(members);
  return [
    {
      check: "quota",
      level: shareOf(worst) >= QUOTA_SHARE.critical ? "critical" : "warning",
      title: `The database is at ${percentOf(shareOf(worst))} of its quota`,
      detail: `It takes up to ${sizes} on ${namesOf(full)}. At the quota the whole cluster refuses writes.${hasNoSpace(members) ? "" : causes}`,
      next: spaceAdvice(members),
    },
  ];
}

/** Undefined if no member has given its status. */
function fullestOf(members: readonly ExaminedMember[]): ExaminedMember | undefined {
  return members.filter(({ status }) => status).sort((a, b) => shareOf(b) - shareOf(a))[0];
}

/** A sentence with a leading space. At etcd, the size in use includes sparse pages. */
function sentenceOnDefrag(members: readonly ExaminedMember[]): string {
  const member = fullestOf(members);
  if (member === undefined) return "";
  const { dbSize, dbSizeInUse } = member.status!;
  const free = formatBytes(Math.max(0, dbSize - dbSizeInUse));
  return ` A defragmentation would now free about ${free} of ${formatBytes(dbSize)} on ${nameOf(member)}.`;
}

/** Whether all members that have answered make room by themselves. */
function makeRoom(members: readonly ExaminedMember[]): boolean {
  const answering = members.filter(({ status }) => status !== undefined);
  return answering.length > 0 && answering.every(({ metrics }) => metrics?.compactsOnLowSpace);
}

/** How all files get well below the quota. */
function spaceAdvice(members: readonly ExaminedMember[]): string {
  if (makeRoom(members)) return DELETE_KEYS;
  const answering = members.filter(({ status }) => status !== undefined);
  const isDefragEnough = answering.every((member) => {
    const { dbSize, dbSizeInUse } = member.status!;
    const roomyBytes = (quotaOf(member) ?? 0) * QUOTA_SHARE.warning;
    return dbSize < roomyBytes || dbSizeInUse < Math.min(roomyBytes, dbSize * (1 - FREE_SHARE));
  });
  const steps = isDefragEnough
    ? `Run ${DEFRAG}, as root.`
    : `${MAKE_SPACE} Or raise \`--quota-backend-bytes\` on all members.`;
  const hasOnlyQuord = answering.every(({ metrics }) => metrics?.quordVersion);
  return hasOnlyQuord ? steps : `${steps} A member of etcd answers nobody while it defragments.`;
}

/** This is only a note, because the counter does not tell whether the refusals go on. */
export function memory(examination: Examination): Finding[] {
  const other = lacksQuorum(examination)
    ? ""
    : ` Or close watches, delete keys in parts, and run ${COMPACT}.`;
  return examination.members.flatMap((member): Finding[] => {
    if (!member.metrics?.shedRequests) return [];
    const { shedRequests, memoryBytes } = member.metrics;
    return [
      {
        check: "memory",
        level: "note",
        title: `${nameOf(member)} has been short of memory`,
        detail: `Since its start it has refused ${counted(shedRequests, "request")} for that reason. It now takes ${formatBytes(memoryBytes)}.`,
        next: `If clients still get "too many requests", raise the limit of its container, or raise \`--memory-limit-bytes\` and restart it.${other}`,
      },
    ];
  });
}

export function compaction({ members, nowMs }: Examination): Finding[] {
  const known = members.filter(({ metrics }) => metrics !== undefined);
  if (known.length === 0 || makeRoom(members)) return [];
  const revisionOf = ({ status }: ExaminedMember): number => status!.header.revision;
  const member = known.reduce((a, b) => (revisionOf(b) > revisionOf(a) ? b : a));
  const { compactedRevision, keys } = member.metrics!;
  // A lower bound: each revision has written a value, and at most one for each key is current.
  const oldValues = revisionOf(member) - Math.max(1, compactedRevision) - keys;
  // All members compact together, so the member that has run longest knows best how long ago the
  // last compaction was.
  const since = known.map(({ metrics }) => metrics!.compactedAtMs || metrics!.startedAtMs || nowMs);
  const quietMs = nowMs - Math.min(...since);
  if (compactedRevision > 0 && quietMs < DAY_MS) return [];
  const { dbSizeInUse } = member.status!;
  const isLarge = dbSizeInUse >= (quotaOf(member) ?? Infinity) * UNCOMPACTED_QUOTA_SHARE;
  // The first automatic compaction comes only after a whole retention, which may be days.
  const isAutomatic = known.every(({ metrics }) => metrics!.compactsAutomatically);
  if (isAutomatic && !isLarge) return [];
  const setting = isAutomatic
    ? "Shorten the members' `--auto-compaction-retention`"
    : "Start the members with `--auto-compaction-retention`, such as `24h`";
  // Even a few values can fill a database if they are large. That is reported if most are old.
  if (oldValues < OLD_VALUES.note && !(isLarge && oldValues > keys)) return [];
  const isOld = oldValues >= OLD_VALUES.warning && quietMs >= DAY_MS;
  return [
    {
      check: "compaction",
      level: isLarge || isOld ? "warning" : "note",
      title:
        compactedRevision === 0
          ? "The history has never been compacted"
          : `The history has not been compacted for ${spanOf(quietMs)}`,
      detail: `The database holds ${formatBytes(dbSizeInUse)}, with at least ${counted(oldValues, "old value")}. Without compaction it grows with every write, up to its quota.`,
      next: `${setting}, or run ${COMPACT}. History and rollback reach back only to the last compaction.`,
    },
  ];
}

export function stalledDisks(examination: Examination): Finding[] {
  const { members, failedEndpoints } = examination;
  const reports = [
    ...members.map((member) => ({ name: nameOf(member), stall: stallOf(member) })),
    ...failedEndpoints.map((failed) => ({ name: failed.endpoint, stall: stallOf(failed) })),
  ];
  return reports.flatMap(({ name, stall }): Finding[] => {
    if (stall === undefined) return [];
    const call = stall || "its log and `/readyz` name the file";
    return [
      {
        check: "disk",
        level: "critical",
        title: `The disk of ${name} is stalled`,
        detail: `A file call hangs: ${call}. Until the disk works, the member stores nothing and does not help to make a majority.`,
        next: `Check the volume and the kernel's log of that machine. The member goes on by itself when the disk returns. If it does not, ${adviceFor(examination).replace}.`,
      },
    ];
  });
}

export function disk({ members }: Examination): Finding[] {
  const slow = members.filter((member) => slownessOf(member) !== undefined);
  if (slow.length === 0) return [];
  const names = namesOf(slow);
  return [
    {
      check: "disk",
      level: "warning",
      title: slow.length === 1 ? `The disk of ${names} is slow` : `The disks of ${names} are slow`,
      detail: `${slow.map(slownessOf).join(" ")} Writes wait for these syncs, and long ones cause elections.`,
      next: "Move the data directory, or `--wal-dir`, to an SSD that no other program keeps busy. A machine that is short of processor time looks the same.",
    },
  ];
}

/** A sentence on the member's syncs, if they are slow. */
function slownessOf(member: ExaminedMember): string | undefined {
  const syncs = member.metrics?.logSyncs;
  if (syncs === undefined) return undefined;
  const limit = SLOW_SYNCS.find(
    ({ seconds, share, count }) =>
      slowerThan(syncs, seconds) >= Math.max(count, share * syncs.total),
  );
  if (limit === undefined) return undefined;
  const share = percentOf(slowerThan(syncs, limit.seconds) / syncs.total);
  return `Since ${nameOf(member)} started, ${share} of ${counted(syncs.total, "sync")} of its log took more than ${limit.seconds * 1000} ms.`;
}

function slowerThan({ bounds, counts, total }: Buckets, seconds: number): number {
  return total - (counts[bounds.findIndex((bound) => bound >= seconds)] ?? total);
}
