/**
 * The revision at which a restored cluster begins. Clients may have seen revisions that the backup
 * lacks: those of the old cluster's last moments, and those of an earlier restore that was never
 * backed up. The members of a new cluster are restored one by one, and must all get the same.
 */
import type { Catalog } from "../../../storage/archive/index.ts";

/** Six times what a member makes when it takes puts as fast as it can. */
const REVISIONS_PER_MS_MAX = 200;

export interface RevisionWish {
  /** Above 0. */
  readonly bump: number;
  /** The restored one. */
  readonly revision: number;
  /** As in a `RestoreRecord`. */
  readonly founding: bigint;
  readonly member: bigint;
  /** Undefined if no clock may decide, because other members would read it at other times. */
  readonly nowMs: number | undefined;
}

export interface NewRevision {
  readonly revision: number;
  /** The last restore has made this very member, at a lower revision. */
  readonly isAgain: boolean;
}

export function newRevisionOf({ timelines, records }: Catalog, wish: RevisionWish): NewRevision {
  const restores = records.filter((record) => record.kind === "restore");
  const recorded = Math.max(0, ...restores.map(({ revision }) => revision));
  const last = restores.filter(
    (one) => one.revision === recorded && one.founding === wish.founding,
  );
  const isAgain = last.some(({ member }) => member === wish.member);
  if (last.length > 0 && !isAgain) return { revision: recorded, isAgain };
  // The backup may still grow while the members are restored, and rounding hides that.
  const above = (revision: number): number => (Math.ceil(revision / wish.bump) + 1) * wish.bump;
  const known = Math.max(wish.revision, ...timelines.map(({ lastRevision }) => lastRevision));
  // Without a record, the time since the end of the backup bounds what an earlier restore has made.
  const byClock = above(known) + REVISIONS_PER_MS_MAX * ageMsOf(timelines, wish.nowMs);
  return { revision: Math.max(byClock, above(recorded)), isAgain };
}

/** Of the newest snapshot that is not from the future. */
function ageMsOf(timelines: Catalog["timelines"], nowMs: number | undefined): number {
  if (nowMs === undefined) return 0;
  const ages = timelines.flatMap(({ snapshots }) => snapshots.map(({ timeMs }) => nowMs - timeMs));
  return ages.filter((ageMs) => ageMs >= 0).toSorted((a, b) => a - b)[0] ?? 0;
}
