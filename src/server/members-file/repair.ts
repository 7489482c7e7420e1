/** The loop of a process whose data is damaged. It ends early once `signal` aborts. */
import { systemErrorText } from "../../common/base/index.ts";
import { idToHex } from "../../state/cluster/index.ts";
import { decideDamaged, repairObstacle, type Wait, waits } from "../../state/member-list/index.ts";
import { type Damage, damageText, firstResortOf, lastResortOf } from "../data-dir/index.ts";
import type { LoopOptions } from "./ports.ts";
import { surveyMembers } from "./survey.ts";

/** Waits until the others have removed this member, and then puts its data aside. */
export async function awaitRepair(
  damage: Damage,
  options: LoopOptions,
  onDecision: (wantsReplacement: boolean) => void,
): Promise<void> {
  const { observer, disk, witness, logger, wallMs, signal } = options;
  const { ids } = damage;
  const foundAtMs = wallMs();
  logger.error("this member's data is damaged; it will rejoin if the others have a quorum", {
    error: `${damageText(damage)}.${lastResortOf(damage)}`,
  });

  /** Repeats `attempt` until it gives no reason to wait. */
  const repeat = async (attempt: () => Promise<Wait | undefined>): Promise<void> => {
    while (!signal.aborted) {
      const wait = await attempt();
      if (wait === undefined) return;
      await observer.pause(wait);
    }
  };

  await repeat(async () => {
    const obstacle = await disk
      .repairFacts()
      .then((facts) => repairObstacle(facts, foundAtMs, ids?.clusterId), diskFailure);
    onDecision(obstacle === undefined);
    const wait = decideDamaged(await surveyMembers(observer), witness);
    // The advice for an obstacle is to move data, which is wrong for a last copy.
    if (wait?.reason !== "no-quorum") return obstacle ?? wait;
    return { ...wait, advice: firstResortOf(damage) + wait.advice };
  });
  const label = `damaged-${ids === undefined ? "unknown" : idToHex(ids.memberId)}`;
  await repeat(() =>
    disk.putAside(label).then((path) => {
      logger.warn("put the damaged data aside; this member joins under a new id", { path });
      return undefined;
    }, diskFailure),
  );
}

const diskFailure = (error: Error): Wait => waits.diskFailure(systemErrorText(error));
