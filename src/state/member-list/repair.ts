/**
 * The decisions of a process whose data is damaged. Repair is replacement: the leader removes the
 * old id, the process then puts its data aside, and it goes on as an empty one.
 *
 * The removal comes first, because its commit proves that a quorum works without this copy. The
 * member is known by its line and not by its id, which may be unreadable, or copied from another.
 */
import { lineOf, standsFor } from "./list.ts";
import { leaderWithQuorum } from "./quorum.ts";
import { clusterIdsOf } from "./report.ts";
import {
  obstacleAtLeader,
  possibleDrill,
  type Survey,
  withExpected,
  type Witness,
} from "./standby.ts";
import { type Wait, waits } from "./waits.ts";

const DAY_MS = 24 * 3_600_000;

/** What the disks of a damaged member say about a repair. */
export interface RepairFacts {
  /** The cluster of the log that is in the directory now. Undefined if none can be read. */
  readonly clusterId?: bigint | undefined;
  /** The folders of earlier repairs, each with its time in milliseconds since 1970. */
  readonly earlier: readonly { readonly path: string; readonly atMs: number }[];
  /** The directories in which a new copy needs room beside the damaged one. */
  readonly room: readonly {
    readonly path: string;
    readonly freeBytes: number;
    readonly neededBytes: number;
  }[];
}

/**
 * Why the member must not ask for its replacement; undefined if it may. The day is counted up to
 * `foundAtMs`, when the damage was found, so waiting does not end it. It counts in both directions,
 * because the clock may have been set back. `ownClusterId` is the member's, if it is known.
 */
export function repairObstacle(
  { clusterId, earlier, room }: RepairFacts,
  foundAtMs: number,
  ownClusterId?: bigint,
): Wait | undefined {
  // Members that started before their disks were mounted have made an empty cluster. Its quorum
  // says nothing about the data on those disks.
  if (clusterId !== undefined && ownClusterId !== undefined && clusterId !== ownClusterId)
    return waits.otherData(clusterId);
  const recent = earlier.find(({ atMs }) => Math.abs(foundAtMs - atMs) < DAY_MS);
  if (recent !== undefined) return waits.secondRepair(recent.path);
  const full = room.find(({ freeBytes, neededBytes }) => freeBytes < neededBytes);
  return full && waits.noRoom(full.path, full.neededBytes - full.freeBytes);
}

/** Why the damaged data must stay in its place; undefined if it may be put aside. */
export function decideDamaged(survey: Survey, { expectedClusterId }: Witness): Wait | undefined {
  const { name, list, answers } = survey;
  const line = lineOf(list, name);
  if (line === undefined) return waits.notListed(name);
  const seen = [...clusterIdsOf([line], answers), ...clusterIdsOf(list, answers)];
  const all = withExpected(seen, expectedClusterId);
  if (all.size > 1) return waits.twoClusters([...all], list, answers);
  const leader = leaderWithQuorum(
    [...answers.values()].filter((one) => "clusterId" in one && all.has(one.clusterId)),
  );
  if (leader === undefined) return waits.lastCopy(list, answers);
  const isRemoved = !leader.members.some((member) => standsFor(line, member));
  const obstacle = possibleDrill(survey) ?? obstacleAtLeader(survey, line);
  return obstacle ?? (isRemoved ? undefined : waits.replacement(leader.name));
}
