import type { Context, Parts } from "../assemble.ts";

/** A replica that starts waits this many election timeouts for a leader. */
const LEADERLESS_TIMEOUTS = 3;

/**
 * Resolves when a replica that starts may serve clients. As for all members, that is when it has
 * `published` its attributes, which proves that it is up to date. But if it finds no leader, it
 * goes ahead with the data that it has, as it would have done without the restart.
 */
export function publishedOrCutOff(parts: Parts, published: Promise<void>): Promise<void> {
  let isPublished = false;
  parts.context.spawn(published.then(() => (isPublished = true)));
  return Promise.race([published, awaitCutOff(parts, () => isPublished)]);
}

async function awaitCutOff(parts: Parts, isOver: () => boolean): Promise<void> {
  const { context, leadership, comparer } = parts;
  const { time, electionMs, logger, state, isStopped } = context;
  let leaderless = 0;
  while (leaderless < LEADERLESS_TIMEOUTS || !isRecovered(context)) {
    await time.sleep(electionMs);
    if (isOver() || isStopped()) return;
    leaderless = leadership.isKnown ? 0 : leaderless + 1;
  }
  logger.warn("this replica finds no leader, and serves the data that it has", {
    revision: state.store.currentRevision,
  });
  await comparer.beforeServing();
}

/**
 * Whether the member has applied its log, and was up to date once. Its client URLs show that: they
 * came through the log, after all that the cluster had stored before. With only the beginning of
 * the log, a member might have keys, but not yet the users that protect them.
 */
function isRecovered({ state, node, memberId }: Context): boolean {
  const hasPublished = (state.members.known(memberId)?.clientUrls.length ?? 0) > 0;
  return hasPublished && state.appliedIndex >= node.status().commit;
}
