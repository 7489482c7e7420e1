/** What the members know of backups. */
import { counted } from "../../../common/base/index.ts";
import { BUMP_MIN } from "../../../wire/proto/index.ts";
import type { Examination, ExaminedMember } from "../examine.ts";
import type { BackupKind } from "../metrics.ts";
import { type Finding, nameOf, namesOf, spanOf, utcMinuteOf } from "./finding.ts";
import { isAbsent } from "./presence.ts";

/**
 * `doctor -w json` prints this object. A member sees that a backup reads, but not whether the
 * backup is stored, and it forgets the reads when it restarts.
 */
export interface BackupReport {
  /** "none" if the members that have given their metrics know of no read; "unknown" if none has. */
  readonly state: "read" | "none" | "unknown";
  /** The latest read whose time is known. `time` is by RFC 3339, and by that member's clock. */
  readonly last?: { readonly time: string; readonly kind: BackupKind; readonly member: string };
  /** Sentences on what is known, and on what the members may have missed. */
  readonly text: string;
}

interface BackupRead {
  readonly kind: BackupKind;
  readonly atMs: number;
  readonly member: string;
}

export function backups(examination: Examination): Finding[] {
  const { members } = examination;
  const running = members.filter((member) => !isAbsent(member, members));
  // A backup may be reading from a member that could not be asked.
  if (running.some(({ metrics }) => !metrics || metrics.continuousBackups)) return [];
  const left = running.filter(({ metrics }) => metrics!.continuousBackups === 0);
  const [last] = running
    .flatMap(readsOf)
    .filter(({ kind }) => kind === "continuous")
    .sort((a, b) => b.atMs - a.atMs);
  // It may also have moved to a member of a release that does not count backups.
  if (left.some((member) => last === undefined || last.member === nameOf(member))) {
    return [
      {
        check: "backup",
        level: "warning",
        title: "The continuous backup has stopped",
        detail: `It was connected to ${namesOf(left)}, and reads from no member now.`,
        next: `Read the log of \`quord backup\`, and start it again. After a takeover or a restore, it needs an empty destination. If you have ended it for good, a restart of ${namesOf(left)} ends this warning.`,
      },
    ];
  }
  // A takeover, and the restore of a backup, compact the revision that they have raised.
  const isBumped = running.some(({ metrics }) => metrics!.compactedRevision >= BUMP_MIN);
  if (!isBumped || backupReport(examination).state !== "none") return [];
  return [
    {
      check: "backup",
      level: "note",
      title: "The backup may have stopped",
      detail:
        "The revisions are as high as after a takeover or a restore, and no member knows of a backup. That of the old cluster does not go on.",
      next: "Start `quord backup` with these endpoints and an empty destination.",
    },
  ];
}

export function backupReport({ members, nowMs }: Examination): BackupReport {
  const known = members.filter(({ metrics }) => metrics !== undefined);
  if (known.length === 0) {
    return { state: "unknown", text: "No member has said when a backup last read from it." };
  }
  const [last] = known.flatMap(readsOf).sort((a, b) => b.atMs - a.atMs);
  const untimed = known.filter(({ metrics }) => metrics!.backupReads.length === 0);
  const senders = untimed.filter(({ metrics }) => metrics!.snapshotsSent > 0);
  const state = last !== undefined || senders.length > 0 ? "read" : "none";
  const sentences = [
    ...(state === "none" ? ["No backup is known to have read from the cluster."] : []),
    ...(last ? [sentenceOn(last, nowMs)] : []),
    ...senders.map(
      (member) =>
        `${nameOf(member)} has sent ${counted(member.metrics!.snapshotsSent, "snapshot")} since it started, and does not record when.`,
    ),
    ...gapsAfter(last?.atMs ?? 0, members, nowMs),
  ];
  const text = sentences.join(" ");
  if (last === undefined) return { state, text };
  const { atMs, kind, member } = last;
  return { state, last: { time: new Date(atMs).toISOString(), kind, member }, text };
}

function readsOf(member: ExaminedMember): BackupRead[] {
  return member
    .metrics!.backupReads.filter(({ atMs }) => atMs > 0)
    .map(({ kind, atMs }) => ({ kind, atMs, member: nameOf(member) }));
}

function sentenceOn({ kind, atMs, member }: BackupRead, nowMs: number): string {
  const what = kind === "snapshot" ? "A snapshot was last read" : "A continuous backup last read";
  return `${what} from ${member} ${agoOf(nowMs - atMs)} (${utcMinuteOf(atMs)}).`;
}

/** Sentences on why a read after `lastMs` may have gone unseen. */
function gapsAfter(lastMs: number, members: readonly ExaminedMember[], nowMs: number): string[] {
  const startOf = ({ metrics }: ExaminedMember): number => metrics?.startedAtMs ?? 0;
  const youngest = members.reduce((a, b) => (startOf(b) > startOf(a) ? b : a));
  const silent = members.filter(({ metrics }) => metrics === undefined);
  const gaps: string[] = [];
  if (startOf(youngest) > lastMs) {
    const start = `${nameOf(youngest)} started ${agoOf(nowMs - startOf(youngest))}`;
    gaps.push(`A member knows only of reads since its start, and ${start}.`);
  }
  if (silent.length > 0) gaps.push(`Reads from ${namesOf(silent)} could not be checked.`);
  return gaps;
}

/** `ms` is negative if the member's clock is ahead of this machine's. */
const agoOf = (ms: number): string => `${ms < 60_000 ? "less than a minute" : spanOf(ms)} ago`;
