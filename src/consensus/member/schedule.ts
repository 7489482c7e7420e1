import { idToHex } from "../../state/cluster/index.ts";
import { compactingOptions, type Parts } from "./assemble.ts";
import { SAMPLE_MS } from "./space/space-gauge.ts";
import { AutoCompactor } from "./storage/auto-compactor.ts";
import { startScrubber } from "./storage/scrubber.ts";
import { unlessStopped } from "./work/tasks.ts";

/** How often expired leases are revoked (etcd: `lessor.runLoop`). */
const LEASE_CHECK_MS = 500;

/** How often the NOSPACE alarm is checked, if it is cleared automatically. */
const QUOTA_CHECK_MS = 1000;

/** Starts everything that a member does at intervals. */
export function startSchedule(parts: Parts): void {
  const { context, loop, elections, leaseExpiry, reads, pages, applier, versions, quotaAlarm } =
    parts;
  const { every, tickMs, batchIntervalMs, autoDisarmNoSpace } = context;
  elections.ticked();
  every(tickMs, () => {
    loop.tick();
    parts.diskMonitor.ticked();
    parts.health.ticked();
    parts.leaseTime.ticked();
    parts.replicaLags.ticked();
    parts.lost.check();
    leaseExpiry.settle();
    reads.tick();
  });
  every(batchIntervalMs, () => pages.requestCommit() && applier.wake());
  every(LEASE_CHECK_MS, () => leaseExpiry.check());
  every(SAMPLE_MS, () => {
    parts.space.sample();
    parts.images.makeRoom();
    parts.lowSpace.release();
  });
  if (autoDisarmNoSpace) every(QUOTA_CHECK_MS, () => quotaAlarm.check());
  if (context.verifyIntervalMs > 0) startScrubber(context);
  if (context.autoCompactionRetention > 0) startAutoCompactor(parts);
  if (context.compactsOnLowSpace) parts.lowSpace.start();
  startCorruptionChecks(parts);
  parts.comparer.start();
  versions.start();
  context.spawn(parts.raiseCheck.start());
  context.spawn(elections.advance());
}

function startAutoCompactor(parts: Parts): void {
  const { context } = parts;
  const { state, time } = context;
  const compactor = new AutoCompactor({
    ...compactingOptions({ ...context, leadership: parts.leadership }),
    mode: context.autoCompactionMode,
    retention: context.autoCompactionRetention,
    now: () => time.now(),
    store: state.store,
    times: state.times,
    runSlices: (slices) => context.slicer.runInBackground(slices),
    text: context.text,
  });
  context.spawn(compactor.run().catch(unlessStopped(context)));
}

function startCorruptionChecks(parts: Parts): void {
  const { context, corruption } = parts;
  const { corruptCheckMs, compactHashCheckMs, checksCompactHashes, logger, text, spawn } = context;
  if (corruptCheckMs > 0) {
    logger.info("enabled corruption checking", {
      "local-member-id": idToHex(context.memberId),
      interval: text.duration(corruptCheckMs),
    });
    spawn(whenLeading(parts, corruptCheckMs, () => corruption.checkNow()));
  }
  if (!checksCompactHashes) return;
  spawn(whenLeading(parts, compactHashCheckMs, () => corruption.checkCompactions()));
}

/** Repeats work while this member leads, with a pause before each time. */
async function whenLeading(
  { context, leadership }: Parts,
  pauseMs: number,
  work: () => Promise<void>,
): Promise<void> {
  const { time, isStopped } = context;
  while (!isStopped()) {
    await time.sleep(pauseMs);
    if (isStopped() || !leadership.isOwn) continue;
    await work().catch(unlessStopped(context));
  }
}
