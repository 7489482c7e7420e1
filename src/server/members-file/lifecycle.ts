import { waits } from "../../state/member-list/index.ts";
import type { Ending, LoopOptions } from "./ports.ts";
import { awaitReadiness } from "./readiness.ts";
import { Reconciler } from "./reconciler.ts";
import { awaitRepair } from "./repair.ts";
import { awaitCluster, awaitLine, awaitRelisting } from "./standby.ts";
import { StartCheck } from "./start-check.ts";

/**
 * Takes a process round its states: empty, a member, in conflict with its peers, removed, and
 * damaged. Begins no further state once `signal` has aborted. Rejects if the process cannot go on.
 */
export async function followList(options: LoopOptions): Promise<void> {
  const { host, disk, observer, signal } = options;
  const startCheck = new StartCheck(options);
  let ending: Ending | undefined;
  while (!signal.aborted) {
    const { hasPeerUrl } = host.configure();
    const state = ending ?? (await disk.prepare());
    observer.enter(state);
    await host.openPorts();
    if (!hasPeerUrl) {
      await host.standBy(() => awaitLine(options));
      continue;
    }
    ending = undefined;
    if (state.kind === "removed") await host.standBy(() => awaitRelisting(state.ids, options));
    else if (state.kind === "damaged") await host.standBy(() => awaitRepair(state.damage, options));
    else if (state.kind === "conflict") await host.standBy(() => startCheck.standBy(state));
    else {
      if (state.kind === "empty") await beEmpty(options);
      if (!signal.aborted) ending = await beMember(options, startCheck);
    }
  }
}

async function beEmpty(options: LoopOptions): Promise<void> {
  const { host, signal } = options;
  await host.standBy(() => awaitCluster(options));
  if (signal.aborted) return;
  // The line may have come, or changed, while the process was waiting.
  host.configure();
  await host.openPorts();
}

/** Serves the data directory until the member has to stop. */
async function beMember(options: LoopOptions, startCheck: StartCheck): Promise<Ending> {
  const { host, disk, observer, logger, goneMs } = options;
  observer.enter({ kind: "member" });
  // Only a log without entries needs the claim, and the start refuses such a log without it.
  const claim = await disk.claims.read().catch(({ message }: Error) => {
    logger.warn("starting without the member's claim", { error: message });
    return undefined;
  });
  const started = await host.startMember({
    start: claim?.start,
    isForced: startCheck.isForced,
    check: (data) => startCheck.check(data),
    opened: async () => {
      startCheck.isForced = false;
      if (claim?.start !== undefined && !claim.isUsed)
        await disk.claims.write({ ...claim, isUsed: true });
    },
  });
  if (started.kind !== "running") return started;
  const { member, links } = started;
  const { promise: ended, resolve: end, reject } = Promise.withResolvers<Ending>();
  void started.damaged.then((damage) => end({ kind: "damaged", damage }));
  const over = new AbortController();
  awaitReadiness(started, options, over.signal).catch(reject);
  const lastingWait = started.hasClientPort ? undefined : waits.noClientPort();
  if (lastingWait !== undefined) logger.warn(lastingWait.text, { advice: lastingWait.advice });
  const reconciler = new Reconciler({ member, links, observer, logger, lastingWait, end, goneMs });
  void started.removed.then(() => reconciler.noteRemoval());
  reconciler.run().catch(reject);
  const ending = await ended;
  over.abort();
  observer.enter(ending);
  await started.stop();
  return ending;
}
