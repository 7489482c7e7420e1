/** A restore that meets a bad object looks for another way to the same moment. */
import type { Archive } from "./archive.ts";
import { type Catalog, isListed, readCatalog } from "./catalog.ts";
import { hasKeyFor, keyFor } from "./envelope.ts";
import { ArchiveError, UnreadableError } from "./errors.ts";
import type { DataObject } from "./names.ts";
import { planRestore, type RestorePlan, type Target } from "./plans/restore-plan.ts";

/**
 * The most bad objects that a restore tries to avoid, since each attempt starts again from a
 * snapshot. The failure of one more object is thrown.
 */
const ATTEMPTS_MAX = 32;
const JUST_DELETED = "it was there when this command began, so retention may just have deleted it";

export interface RestoreRequest {
  readonly target: Target;
  readonly timeline: string | undefined;
}

/**
 * Calls `attempt` with a restore plan. If the attempt fails because of one object, `onSkip` gets
 * the error, and `attempt` is called again with a plan that avoids the object by using an older
 * snapshot or a segment of another run. Fails as `planRestore` does, or with the error of an object
 * that cannot be avoided.
 */
export async function withFallback<T>(
  archive: Archive,
  listed: Catalog,
  { target, timeline }: RestoreRequest,
  attempt: (plan: RestorePlan) => Promise<T>,
  onSkip: (error: Error) => void = () => {},
): Promise<T> {
  const failures = new Map<string, Error>();
  const isUsable = (object: DataObject): boolean =>
    hasKeyFor(archive, object) && !failures.has(object.name);
  const listAgain = (): Promise<Catalog> => readCatalog(archive, { only: listed.clusterId });
  let catalog = listed;
  let plan: RestorePlan;
  try {
    plan = planRestore(catalog, target, timeline, isUsable);
  } catch (error) {
    // A listing is not atomic: it may include an object but miss one that was stored just before.
    if (!(error instanceof ArchiveError && error.problem === "missing")) throw error;
    plan = planRestore((catalog = await listAgain()), target, timeline, isUsable);
  }
  for (const object of [plan.snapshot, ...plan.segments]) keyFor(archive, object);
  for (;;) {
    try {
      return await attempt(plan);
    } catch (error) {
      if (!(error instanceof ArchiveError || error instanceof UnreadableError)) throw error;
      if (error.object === undefined || failures.size === ATTEMPTS_MAX) throw error;
      failures.set(error.object.name, error);
      // Retention may have deleted objects meanwhile. If the whole store is down, the listing
      // throws.
      if (error.problem !== "damaged") catalog = await listAgain();
      const other = planAround(catalog, target, plan, isUsable);
      if (other === undefined) {
        const causes = [...failures.values()].map(({ message }) => message);
        if (!isListed(catalog, error.object)) causes.push(JUST_DELETED);
        throw Object.assign(error, { message: causes.join("; ") });
      }
      plan = other;
      onSkip(error);
    }
  }
}

/**
 * A plan in the timeline of `former` that reads only usable objects; undefined if there is none.
 * Unless the target is a revision, the plan must reach at least the last entry of `former`.
 */
function planAround(
  catalog: Catalog,
  target: Target,
  former: RestorePlan,
  isUsable: (object: DataObject) => boolean,
): RestorePlan | undefined {
  try {
    const plan = planRestore(catalog, target, former.timeline.id, isUsable);
    const isAsFar = target.kind === "revision" || plan.lastIndex >= former.lastIndex;
    return isAsFar && [plan.snapshot, ...plan.segments].every(isUsable) ? plan : undefined;
  } catch (error) {
    if (error instanceof ArchiveError) return undefined;
    throw error;
  }
}
