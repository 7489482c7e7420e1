/**
 * The revision at which a restored cluster begins. Clients may have seen revisions that the backup
 * lacks: those of the old cluster's last moments, and those of an earlier restore that was never
 * backed up. The members of a new cluster are restored one by one, and must all get the same
 * revision.
 */
import type { Catalog } from "../../../storage/archive/index.ts";
import { restoredRevision, revisionByClock } from "../../../server/restore/index.ts";

export interface RevisionOptions {
  /** The value of `--bump-revision`; always above 0. */
  readonly bump: number;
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
  /**
   * The current time. Undefined if the clock must not affect the revision, as when other members
   * are restored at other times and need the same result. With a time, `bump` is the default one.
   */
  readonly nowMs: number | undefined;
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
  const shared = Math.max(0, ...own.map(({ revision }) => revision));
  const isAgain = own.some(
    ({ revision, member }) => revision === shared && member === query.member,
  );
  if (own.length > 0 && !isAgain) {
    const what = `since the other members, another restore began at revision ${recorded}`;
    const how = "if clients have used it, give all members a --new-revision far above that";
    return { revision: shared, warning: shared < recorded ? `${what}; ${how}` : undefined };
  }
  const known = Math.max(query.revision, ...timelines.map(({ lastRevision }) => lastRevision));
  // An earlier restore may have left no record, as that of a snapshot file does not.
  const { nowMs } = query;
  const byClock =
    nowMs === undefined
      ? 0
      : revisionByClock({ revision: known, timeMs: newestTimeMs(timelines, nowMs) }, nowMs);
  const revision = Math.max(byClock, restoredRevision(Math.max(known, recorded), 0, query.bump));
  if (!isAgain || query.isAlone) return { revision };
  const others = `restore the others again, too, so that all begin at revision ${revision}`;
  return { revision, warning: `this member was restored before, at a lower revision; ${others}` };
}

/** The time of the newest snapshot that is not in the future; `nowMs` if there is none. */
function newestTimeMs(timelines: Catalog["timelines"], nowMs: number): number {
  const times = timelines.flatMap(({ snapshots }) => snapshots.map(({ timeMs }) => timeMs));
  return times.filter((timeMs) => timeMs <= nowMs).toSorted((a, b) => b - a)[0] ?? nowMs;
}
