/**
 * The revision at which a restored cluster begins. Clients may have seen revisions that the backup
 * lacks: those of the old cluster's last moments, and those of an earlier restore that was never
 * backed up. The members of a new cluster are restored one by one, and must all get the same
 * revision.
 */
import type { ArchiveRecord, Catalog } from "../../../storage/archive/index.ts";
import { revisionByClock } from "../../../server/restore/index.ts";

export interface RevisionOptions {
  /** The current time, or the value of `--bump-revision`, which is above 0. */
  readonly by: { readonly nowMs: number } | { readonly bump: number };
  /** The revision of the restored state. */
  readonly revision: number;
  /**
   * `founding` identifies the new cluster, and is equal for all its members that are restored to
   * the same state. `member` is the id of the member that is being restored.
   */
  readonly founding: bigint;
  readonly member: bigint;
  /** The new cluster has no other member. */
  readonly isAlone: boolean;
}

export interface NewRevision {
  readonly revision: number;
  /** A warning for the user: the members may differ, or clients may have seen this revision. */
  readonly warning?: string | undefined;
}

export function newRevisionOf(
  { timelines, records }: Catalog,
  query: RevisionOptions,
): NewRevision {
  const restores = records.filter((record) => record.kind === "restore");
  const recorded = Math.max(0, ...restores.map(({ revision }) => revision));
  // Only records of this founding count here. A test restore, or one with a mistyped flag, may have
  // run between the restores of this cluster's members.
  const own = restores.filter(({ founding }) => founding === query.founding);
  const shared = sharedRevision(records, query.founding);
  const isAgain = own.some(
    ({ revision, member }) => revision === shared && member === query.member,
  );
  if (own.length > 0 && !isAgain) {
    const what = `since the other members, another restore began at revision ${recorded}`;
    const how = "if clients have used it, give all members a --new-revision far above that";
    return { revision: shared, warning: shared < recorded ? `${what}; ${how}` : undefined };
  }
  const known = Math.max(query.revision, ...timelines.map(({ lastRevision }) => lastRevision));
  const highest = Math.max(known, recorded);
  const { by } = query;
  // A backup may still grow while members are restored. Rounding up keeps their results equal.
  const revision =
    "bump" in by
      ? (Math.ceil(highest / by.bump) + 1) * by.bump
      : revisionByClock(highest, by.nowMs);
  if (!isAgain || query.isAlone) return { revision };
  const others = `restore the others again, too, so that all begin at revision ${revision}`;
  return { revision, warning: `this member was restored before, at a lower revision; ${others}` };
}

/** The highest revision that a member of this new cluster has recorded; 0 if none has. */
export function sharedRevision(records: readonly ArchiveRecord[], founding: bigint): number {
  const revisions = records.map((record) =>
    record.kind === "restore" && record.founding === founding ? record.revision : 0,
  );
  return Math.max(0, ...revisions);
}
