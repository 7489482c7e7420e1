import { waits } from "../../state/member-list/index.ts";
import type { Ending, LoopOptions } from "./ports.ts";
import { Reconciler } from "./reconciler.ts";
import { awaitRepair } from "./repair.ts";
import { awaitCluster, awaitLine, awaitRelisting } from "./standby.ts";

/**
 * Takes a process round its states: empty, a member, removed, and damaged. Begins no further state
 * once `signal` has aborted. Rejects if the process cannot go on.
 */
export async function followList(options: LoopOptions): Promise<void> {
  const { host, disk, observer, signal } = options;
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
    else {
      if (state.kind === "empty") await beEmpty(options);
      if (!signal.aborted) ending = await beMember(options);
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
async function beMember({ host, disk, observer, logger, goneMs }: LoopOptions): Promise<Ending> {
  observer.enter({ kind: "member" });
  const claim = await disk.claims.read();
  const started = await host.startMember(claim?.start, async () => {
    if (claim?.start !== undefined && !claim.isUsed)
      await disk.claims.write({ ...claim, isUsed: true });
  });
  if (started.kind !== "running") return started;
  const { member } = started;
  const { promise: ended, resolve: end, reject } = Promise.withResolvers<Ending>();
  const onRemoved = (): void => end({ kind: "removed", ids: member.ids });
  void started.damaged.then((damage) => end({ kind: "damaged", damage }));
  void started.removed.then(onRemoved);
  started.ready.then(() => {
    if (!member.isStopped) observer.isStarting = false;
  }, reject);
  const lastingWait = started.hasClientPort ? undefined : waits.noClientPort();
  if (lastingWait !== undefined) logger.warn(lastingWait.text, { advice: lastingWait.advice });
  new Reconciler({ member, observer, logger, lastingWait, onRemoved, goneMs }).run().catch(reject);
  const ending = await ended;
  observer.enter(ending);
  await started.stop();
  return ending;
}
