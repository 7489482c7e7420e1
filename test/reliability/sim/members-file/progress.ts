/** What must hold some time after the last fault, also if the cluster needs a person. */
import { lineOf } from "../../../../src/state/member-list/index.ts";
import { Violation } from "../backup/world.ts";
import { ALL_WERE_EMPTY, Inherent } from "./judge.ts";
import { listedPods, SETTLE_MS } from "./mistakes.ts";
import type { Pod, Site } from "./pod.ts";

/** Each listed process is ready, or says what it waits for. */
export function expectReasons({ pods, list }: Site): void {
  for (const { name, process } of pods) {
    if (lineOf(list, name) !== undefined && !process?.isReady && process?.waiting === undefined)
      throw new Violation(`${name} neither serves nor says why`);
  }
}

/**
 * Whether a listed process has data of a cluster whose founders could not know of the first one.
 * Its members may stand by before it has had a leader, so the judge has not ended the run.
 */
export function hasSecondFounding({ judge, pods, list }: Site): boolean {
  return pods.some(
    ({ name, disk: { log } }) =>
      lineOf(list, name) !== undefined &&
      log !== undefined &&
      !log.isStray &&
      !judge.isReplaced(log.clusterId) &&
      judge.lookedLikeFirstStart(log.clusterId),
  );
}

/**
 * After a takeover, no old member stops a new one, and none serves if the new cluster runs in the
 * place of one of its voters. Then the operator empties the old members, as they advise.
 */
export async function settleTakeover(site: Site): Promise<void> {
  const { world, judge, pods, list } = site;
  const isOld = ({ disk }: Pod): boolean =>
    judge.isReplaced((disk.log ?? disk.claim?.start?.ids)?.clusterId);
  if (!pods.some(isOld)) return;
  await world.runUntil(world.nowMs + SETTLE_MS);
  const successors = listedPods(site).filter(
    ({ disk: { log, damage } }) =>
      log?.replacedId !== undefined &&
      damage === undefined &&
      judge.members.some(({ id }) => id === log.memberId),
  );
  const stopped = successors.find(({ server }) => server === undefined);
  // Unlike the replaced cluster, a second founding counts against the new cluster's majority.
  if (stopped !== undefined && hasSecondFounding(site)) throw new Inherent(ALL_WERE_EMPTY);
  if (stopped !== undefined)
    throw new Violation(`the old cluster stops ${stopped.name}, which ${stopped.lastNote}`);
  const old = pods.filter(isOld);
  expectReasons({ ...site, pods: old });
  for (const pod of old) {
    const hasSuccessor = pod.server?.listed.some(
      ({ name, isLearner }) => !isLearner && successors.some((one) => one.name === name),
    );
    if (hasSuccessor && lineOf(list, pod.name) !== undefined)
      throw new Violation(`${pod.name} serves the replaced cluster`);
    pod.kill();
    pod.note("is emptied");
    pod.disk = {};
    pod.startIn(world.between(1, 1000));
  }
}
