import { backoffMs } from "../../common/base/index.ts";
import {
  lineOf,
  readyObstacle,
  roleIn,
  urlsToAsk,
  votingLines,
  waits,
} from "../../state/member-list/index.ts";
import { LATE, PAUSES, START_ANSWER_MS } from "./observer.ts";
import type { LoopOptions, Started } from "./ports.ts";
import { factsOf, type Readiness } from "./process-state.ts";

/**
 * A peer that is heard but answers late may be the only one that knows of an obstacle. It is asked
 * again, but only for this many rounds in a row, because a firewall may drop every question.
 */
const LATE_ROUNDS_MAX = 10;

/**
 * Waits until a member serves, and asks its peers until it is ready. `signal` says that it must
 * stop. The peers are not asked again afterwards, so trouble among them turns no client away.
 */
export async function awaitReadiness(
  { member, links, serving }: Extract<Started, { kind: "running" }>,
  { observer, onDelay, onReady }: LoopOptions,
  signal: AbortSignal,
  onProgress: (readiness: Readiness) => void,
): Promise<void> {
  const isOver = (): boolean => member.isStopped || signal.aborted;
  await serving;
  if (!isOver()) onProgress(waits.notReady("is starting"));
  const { members, alarms } = member.state;
  const isReplica = (id: bigint): boolean =>
    members.list().some((one) => one.id === id && roleIn(observer.list, one) === "replica");
  let lateRounds = 0;
  for (let round = 0; !isOver(); round++) {
    // Replicas are not asked, so that a slow one delays nobody.
    const asked = members.list().filter(({ id }) => !isReplica(id));
    const urls = urlsToAsk(votingLines(observer.list), asked);
    const answers = await observer.ask(urls, [], START_ANSWER_MS);
    if (isOver()) return;
    const own = {
      isReplica: isReplica(member.ids.memberId),
      hasCorruptAlarm: alarms.hasCorrupt,
      linkedIds: links.linkedIds(),
    };
    let obstacle = readyObstacle({ ...factsOf(member), ...own }, answers);
    const late = members.list().find(({ id, name, peerUrls }) => {
      const url = lineOf(observer.list, name)?.url ?? peerUrls[0]!;
      return answers.get(url) === LATE && links.heardIds().includes(id);
    });
    if (late === undefined) lateRounds = 0;
    else if (lateRounds++ < LATE_ROUNDS_MAX)
      obstacle ??= waits.notReady(`has no answer from ${late.name || "a learner"} yet`);
    onProgress(obstacle ?? "ready");
    if (obstacle === undefined) return onReady();
    if (round === 0) onDelay?.();
    await member.sleep(backoffMs(PAUSES, round));
  }
}
