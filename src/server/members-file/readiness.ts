import { backoffMs } from "../../common/base/index.ts";
import { readyObstacle, urlsToAsk } from "../../state/member-list/index.ts";
import { PAUSES, START_ANSWER_MS } from "./observer.ts";
import type { LoopOptions, Started } from "./ports.ts";
import { factsOf } from "./reconciler.ts";

/**
 * Waits until a member serves, and asks its peers until it is ready. `signal` says that it must
 * stop. The peers are not asked again afterwards, so trouble among them turns no client away.
 */
export async function awaitReadiness(
  { member, links, serving }: Extract<Started, { kind: "running" }>,
  { observer, onDelay, onReady }: LoopOptions,
  signal: AbortSignal,
): Promise<void> {
  const isOver = (): boolean => member.isStopped || signal.aborted;
  await serving;
  if (!isOver()) observer.isStarting = false;
  const { members, alarms } = member.state;
  for (let round = 0; !isOver(); round++) {
    const urls = urlsToAsk(observer.list, members.list());
    const answers = await observer.ask(urls, [], START_ANSWER_MS);
    if (isOver()) return;
    const own = { hasCorruptAlarm: alarms.hasCorrupt, linkedIds: links.linkedIds() };
    observer.unready = readyObstacle({ ...factsOf(member), ...own }, answers);
    if (observer.unready === undefined) return onReady();
    if (round === 0) onDelay?.();
    await member.sleep(backoffMs(PAUSES, round));
  }
}
