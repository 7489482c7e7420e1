/** What must hold in every story. These see the whole world, and use none of the decisions. */
import type { Action } from "./round.ts";
import type { MembersFileStory } from "./stories.ts";
import { clusterOf, hasQuorum, memberIn, type Process, type World } from "./world.ts";

export function violationIn({ clusters }: World): string | undefined {
  const founderIds = clusters.flatMap((cluster) => cluster.founderIds);
  if (new Set(founderIds).size < founderIds.length) return "two clusters share a founder";
  const led = clusters.filter(({ leader }) => leader !== 0n);
  return led.length > 1 ? "two clusters have had a leader" : undefined;
}

/** Judges a round in the world before it. `group` has its process, and then those that it reached. */
export function violationBy(
  { event, change, cluster }: Action,
  group: readonly Process[],
  world: World,
  { files }: MembersFileStory,
): string | undefined {
  const actor = group[0]!;
  const givesUp = event === "data put aside" || event === "removal noticed";
  if (givesUp && memberIn(clusterOf(actor, world)!, actor.id) !== undefined)
    return `${actor.id} gives up its data, although it is a member`;
  if (change === undefined) return undefined;
  if (!hasQuorum(cluster!, group)) return "the members that the leader reaches are no quorum now";
  if (change.kind !== "remove") return undefined;
  const report = world.processes.find(({ id }) => id === change.id)?.report;
  if (report?.state !== "member" || memberIn(clusterOf(actor, world)!, change.id)!.isLearner)
    return undefined;
  const isListed = files[actor.version]!.includes(report.name);
  return isListed
    ? `the voter ${change.id} is removed, although it is listed and intact`
    : undefined;
}
