/** What must hold some time after the last fault, also if the cluster needs a person. */
import { lineOf } from "../../../../src/state/member-list/index.ts";
import { Violation } from "../backup/world.ts";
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
