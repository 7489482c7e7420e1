/**
 * The way back from a stage when the keys give no files, as after a first deployment. One rule
 * holds for all kinds of entry:
 *
 *   If no stage gives a group its files any longer, and its keys are too few or cannot be rendered,
 *   then all files of the group get back what they had before the stage.
 *
 * The disk knows that earlier state, so the rule also holds for an agent that has missed the end.
 */
import { firstDifference } from "../targets/index.ts";
import type { Change, Group, Rendering } from "./group.ts";
import { isStagedReading, type Reading } from "./inputs.ts";
import type { LoadedTemplate } from "./options.ts";

/** Whether the readings show the keys, and not a stage, an outage or a refusal. */
export function showKeys(readings: readonly Reading[]): boolean {
  return readings.every((it) => !isStagedReading(it) && (it.keys || it.kind === "short"));
}

/** The way back for each member that has staged files on the disk. */
export async function unstagingOf(group: Group): Promise<Change[]> {
  const changes: Change[] = [];
  for (const loaded of group.members) {
    const replacement = await group.use(loaded, (target) => target.planUnstaging());
    if (replacement !== undefined) changes.push({ ...replacement, loaded });
  }
  return changes;
}

/**
 * Whether a group with its earlier files has done all that a returning stage can ask. Each member
 * must have the files of its keys, or lack keys that the stage would have added.
 */
export async function isBack(
  group: Group,
  readings: readonly Reading[],
  renderings: readonly Rendering[],
): Promise<boolean> {
  if (!readings.some(({ demand }) => demand?.addsKeys)) return false;
  for (const [i, reading] of readings.entries()) {
    const loaded = group.members[i]!;
    const made = renderings.find((it) => it.loaded === loaded)?.tree;
    const found = made && (await group.use(loaded, (target) => target.read()));
    const isDone = made
      ? found && firstDifference(made, found) === undefined
      : reading.demand?.addsKeys;
    if (!isDone) return false;
  }
  return true;
}

/** The members that would have no file at all after the way back. */
export async function withOnlyStaged(group: Group): Promise<LoadedTemplate[]> {
  const found: LoadedTemplate[] = [];
  for (const loaded of group.members)
    if (await group.use(loaded, (target) => target.hasOnlyStaged())) found.push(loaded);
  return found;
}
