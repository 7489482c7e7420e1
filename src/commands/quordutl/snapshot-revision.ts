/** The revision at which `snapshot restore` lets a cluster begin. */
import { EXIT, Exit } from "../../common/command-line/index.ts";
import type { Db } from "../../storage/bolt/index.ts";
import { storedRevisionOf } from "../../storage/mvcc/index.ts";
import { storedIndexOf } from "../../state/apply/index.ts";
import { storedTimeOf } from "../../state/times/index.ts";
import { clusterId } from "../../state/member-ids/index.ts";
import {
  checkClock,
  type Founding,
  latestRevision,
  revisionAgeMs,
  revisionByClock,
} from "../../server/restore/index.ts";

/**
 * An amount to add to the latest revision, where 0 keeps the history; the default rule; or the
 * revision that an earlier run has offered.
 */
export type Bump = number | "default" | { readonly offered: number };

/** An offered revision ends with four digits that depend on the state and on the new cluster. */
const CHECK_MODULUS = 10_000;
/** An offer is for the members of one restore. After this time, it is taken for an earlier one's. */
const OFFER_MS = 24 * 3_600_000;

/** The flags; each is undefined if it is not given. */
interface BumpFlags {
  readonly amount: number | undefined;
  readonly offered: number | undefined;
  readonly marksCompacted: boolean | undefined;
}

/**
 * Under etcd's names, an amount bumps only together with `--mark-compacted`. Throws `Exit` if the
 * flags contradict each other.
 */
export function bumpOf(
  { amount, offered, marksCompacted }: BumpFlags,
  { isCalledEtcd }: { readonly isCalledEtcd: boolean },
): Bump {
  if (offered !== undefined) {
    if (amount !== undefined)
      throw new Exit(EXIT.badArgs, "give either --new-revision or --bump-revision");
    if (marksCompacted === false) throw new Exit(EXIT.badArgs, MARK_MISMATCH);
    return { offered };
  }
  const bump = amount ?? (isCalledEtcd ? 0 : "default");
  const isBumped = bump !== 0;
  if (isBumped === (marksCompacted ?? (isBumped && !isCalledEtcd))) return bump;
  throw new Exit(EXIT.badArgs, isCalledEtcd ? ETCD_MISMATCH : MARK_MISMATCH);
}

const ETCD_MISMATCH = "--mark-compacted required if --revision-bump > 0";
export const MARK_MISMATCH =
  "the history is compacted by a bump, and only then; --bump-revision=0 keeps it";

/**
 * The first revision of the new cluster, and the time of its state. Undefined if the revisions
 * stay. Throws PageMiss, and `Exit` if the clock is wrong or several members lack a valid offer.
 *
 * Only the clock can tell a second restore from the first. But several members are restored at
 * different times, cannot ask each other, and need the same result. So one run reads the clock and
 * offers a revision, which the user gives to all members. The check digits refuse an offer that has
 * stayed in a command line for another snapshot, where it would use the same revisions again.
 */
export function firstRevisionOf(
  db: Db,
  bump: Bump,
  founding: Founding,
  nowMs: number,
): { readonly revision: number; readonly timeMs: number } | undefined {
  if (bump === 0) return undefined;
  const revision = storedRevisionOf(db);
  const timeMs = storedTimeOf(db, revision);
  if (typeof bump === "number")
    return { revision: latestRevision(db.bucket("key")) + bump, timeMs };
  const byClock = (): number => {
    checkClock({ nowMs, lastWriteMs: timeMs });
    return revisionByClock(revision, nowMs);
  };
  if (bump === "default" && founding.members.length === 1) return { revision: byClock(), timeMs };
  const subject = clusterId([founding.clusterId, BigInt(storedIndexOf(db)), BigInt(revision)]);
  const check = Number(subject % BigInt(CHECK_MODULUS));
  const offer = (): number => Math.ceil(byClock() / CHECK_MODULUS) * CHECK_MODULUS + check;
  if (bump === "default") refuse("all members must bump the revision alike", offer());
  if (bump.offered % CHECK_MODULUS !== check)
    refuse("this --new-revision is for another snapshot, token or list of members", offer());
  if (bump.offered <= revision || revisionAgeMs(bump.offered, nowMs) > OFFER_MS) {
    const clock = `by this machine's clock (${new Date(nowMs).toISOString()})`;
    refuse(`${clock}, this --new-revision is over a day old, so clients may have seen it`, offer());
  }
  return { revision: bump.offered, timeMs };
}

function refuse(why: string, offer: number): never {
  const advice = `run the command for every member, with the same --new-revision=${offer}`;
  throw new Exit(EXIT.error, `nothing is restored yet: ${why}; ${advice}`);
}
