import { waits } from "../../state/member-list/index.ts";
import type { Ids, LoopOptions } from "./ports.ts";
import { Reconciler } from "./reconciler.ts";
import { awaitCluster, awaitLine, awaitRelisting } from "./standby.ts";

/**
 * Takes a process round its three states: empty, a member, and removed. Begins no further state
 * once `signal` has aborted. Rejects if the process cannot go on.
 */
export async function followList(options: LoopOptions): Promise<void> {
  const { host, disk, observer, signal } = options;
  let removed: Ids | undefined;
  while (!signal.aborted) {
    const { hasPeerUrl } = host.configure();
    const { isEmpty } = await disk.prepare();
    observer.enter(removed !== undefined ? "removed" : isEmpty ? "empty" : "member");
    await host.openPorts();
    if (!hasPeerUrl) await host.standBy(() => awaitLine(options));
    else if (removed !== undefined) {
      const ids = removed;
      await host.standBy(() => awaitRelisting(ids, options));
      removed = undefined;
    } else {
      if (isEmpty) await beEmpty(options);
      if (!signal.aborted) removed = await beMember(options);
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

/** Serves the data directory. Resolves with the member's ids when the cluster has removed it. */
async function beMember({ host, disk, observer, logger, goneMs }: LoopOptions): Promise<Ids> {
  observer.enter("member");
  const claim = await disk.claims.read();
  const started = await host.startMember(claim?.start, async () => {
    if (claim?.start !== undefined && !claim.isUsed)
      await disk.claims.write({ ...claim, isUsed: true });
  });
  if (started.kind === "removed") return started.ids;
  const { member } = started;
  const { promise: removal, resolve: onRemoved, reject } = Promise.withResolvers<void>();
  void started.removed.then(onRemoved);
  started.ready.then(() => {
    if (!member.isStopped) observer.isStarting = false;
  }, reject);
  const lastingWait = started.hasClientPort ? undefined : waits.noClientPort();
  if (lastingWait !== undefined) logger.warn(lastingWait.text, { advice: lastingWait.advice });
  new Reconciler({ member, observer, logger, lastingWait, onRemoved, goneMs }).run().catch(reject);
  await removal;
  observer.enter("removed");
  await started.stop();
  return member.ids;
}
