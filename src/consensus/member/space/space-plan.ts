/**
 * Decides what gives way when space is short, by one rule:
 *
 * > History goes only to make room, oldest first. The last hour goes only for a write that would
 * > otherwise be refused.
 *
 * All sizes are in bytes.
 */
import { ROOMY_SHARE } from "../../../state/apply/index.ts";
import { BACK_SHARE } from "../storage/quota-alarm.ts";

/** A compaction frees this share of a limit more than is needed, so that compactions are rare. */
const STEP_SHARE = 0.05;
/** Room for the writes that are coming is made ahead of them, up to this share of a limit. */
const COMING_SHARE_MAX = 0.05;
/** Less than this share of a limit is not worth any work, unless a write waits for it. */
const GAIN_SHARE_MIN = 0.01;

/** The quota, the disk or the memory. */
export interface Limit {
  readonly limitBytes: number;
  readonly usedBytes: number;
  /** The part of `usedBytes` that compactions can free. */
  readonly historyBytes: number;
}

/** What one member knows. */
export interface Situation {
  /** Only the leader looks ahead for the quota, except for a fair share. A replica never compacts. */
  readonly role: "leader" | "follower" | "replica";
  readonly quota: Limit;
  /** This member's disk and memory, as far as the history can be the cause of a shortage. */
  readonly machine: readonly Limit[];
  /** The size of the page file. A defragmentation would leave `quota.usedBytes` of it. */
  readonly fileBytes: number;
  /** Who has raised the alarm NOSPACE, under which all writes are refused. */
  readonly alarm: "none" | "own" | "other";
  readonly writes: {
    /** The cost of the oldest write that waits for space; 0 if none waits. */
    readonly waitingBytes: number;
    /** What the next minute will add, at the present pace. */
    readonly comingBytes: number;
    /** Whether the latest writes have mostly added new keys, and little history. */
    readonly addsKeys: boolean;
  };
  readonly revisions: {
    /** No compaction up to this revision can free anything more. */
    readonly exhausted: number;
    /** This revision is at least an hour old. */
    readonly old: number;
    /** The revision before the writes from which `comingBytes` was estimated. */
    readonly beforeWrites: number;
    /** The revision at the latest write that was at the limit of its user's fair share, or 0. */
    readonly beforeFullShare: number;
    readonly current: number;
  };
}

export type Plan =
  | { readonly kind: "none" }
  /** Removes the oldest `share` of the history, but nothing after `revisionMax`. */
  | { readonly kind: "compact"; readonly share: number; readonly revisionMax: number }
  | { readonly kind: "defragment" }
  /** Writes do not fit, and neither a compaction nor a defragmentation would change that. */
  | { readonly kind: "refuse" };

const NONE: Plan = { kind: "none" };
const DEFRAGMENT: Plan = { kind: "defragment" };

export function planSpace(situation: Situation): Plan {
  const { quota, fileBytes, alarm, writes } = situation;
  const isBlocked = alarm !== "none" || writes.waitingBytes > 0;
  const markBytes =
    alarm === "none" ? quota.limitBytes - writes.waitingBytes : BACK_SHARE * quota.limitBytes;
  if (isBlocked && fileBytes >= markBytes) return planForBlockedWrites(situation, markBytes);
  // A burst can leave a file beyond the quota, whose free pages still take writes.
  const hasGain = quota.usedBytes < (1 - GAIN_SHARE_MIN) * quota.limitBytes;
  if (fileBytes >= quota.limitBytes && hasGain && writes.comingBytes === 0) return DEFRAGMENT;
  return planAhead(situation) ?? NONE;
}

/** Writes can go on only when the file is smaller than `markBytes`. */
function planForBlockedWrites(situation: Situation, markBytes: number): Plan {
  const { role, quota, alarm, revisions } = situation;
  const isHopeless = keyBytes(quota) >= markBytes || keysFillQuota(situation);
  const mayCompact = role === "leader" || (role === "follower" && alarm !== "other");
  if (mayCompact && !isHopeless) {
    const marginBytes = GAIN_SHARE_MIN * quota.limitBytes;
    const plan = compactionTo(markBytes - marginBytes, quota, revisions.current, situation);
    if (plan !== undefined) return plan;
  }
  if (quota.usedBytes < markBytes) return DEFRAGMENT;
  return mayCompact || isHopeless ? { kind: "refuse" } : NONE;
}

/** Makes room before a write has to wait. */
function planAhead(situation: Situation): Plan | undefined {
  const { role, quota, machine, writes, revisions } = situation;
  if (role === "replica") return undefined;
  // A fair share refuses its user's writes from four fifths of a limit on, so none of them waits.
  for (const limit of [quota, ...machine].filter(hasHistory)) {
    const roomyBytes = ROOMY_SHARE * limit.limitBytes;
    const plan = compactionTo(roomyBytes, limit, revisions.beforeFullShare, situation);
    if (plan !== undefined) return plan;
  }
  const limits = role === "leader" && !keysFillQuota(situation) ? [quota, ...machine] : machine;
  for (const limit of limits.filter(hasHistory)) {
    const { limitBytes } = limit;
    // Where the keys alone take most of the limit, old history may take half of what they leave.
    const roomyBytes = Math.max(ROOMY_SHARE * limitBytes, (keyBytes(limit) + limitBytes) / 2);
    const old = compactionTo(roomyBytes, limit, revisions.old, situation);
    if (old !== undefined) return old;
    if (writes.comingBytes === 0) continue;
    const fullBytes = limitBytes - Math.min(writes.comingBytes, COMING_SHARE_MAX * limitBytes);
    const recent = compactionTo(fullBytes, limit, revisions.beforeWrites, situation);
    if (recent !== undefined) return recent;
  }
  return undefined;
}

/** The compaction that brings the used bytes one step below `markBytes`, if they have reached it. */
function compactionTo(
  markBytes: number,
  { limitBytes, usedBytes, historyBytes }: Limit,
  revisionMax: number,
  { revisions }: Situation,
): Plan | undefined {
  if (usedBytes < markBytes || historyBytes === 0 || revisionMax <= revisions.exhausted)
    return undefined;
  const bytes = usedBytes - markBytes + STEP_SHARE * limitBytes;
  return { kind: "compact", share: Math.min(1, bytes / historyBytes), revisionMax };
}

/** New keys would raise the alarm anyway, only a little later and with all history gone. */
function keysFillQuota({ quota, writes }: Situation): boolean {
  return writes.addsKeys && keyBytes(quota) >= BACK_SHARE * quota.limitBytes;
}

function hasHistory({ limitBytes, historyBytes }: Limit): boolean {
  return historyBytes >= GAIN_SHARE_MIN * limitBytes;
}

function keyBytes({ usedBytes, historyBytes }: Limit): number {
  return usedBytes - historyBytes;
}
