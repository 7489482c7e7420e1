import { waits } from "../../state/member-list/index.ts";
import type { Damage } from "../data-dir/index.ts";
import type { Conflict, Ending, LoopOptions } from "./ports.ts";
import type { ProcessState, Readiness } from "./process-state.ts";
import { awaitReadiness } from "./readiness.ts";
import { Reconciler } from "./reconciler.ts";
import { awaitRepair } from "./repair.ts";
import { awaitCluster, awaitLine, awaitRelisting } from "./standby.ts";
import { StartCheck } from "./start-check.ts";

/**
 * Takes a process round the states of `process-state.ts`. Begins no further state once `signal` has
 * aborted. Rejects if the process cannot go on.
 */
export async function followList(options: LoopOptions): Promise<void> {
  const { host, disk, observer, signal } = options;
  const startCheck = new StartCheck(options);
  let ending: Ending | undefined;
  while (!signal.aborted) {
    const { hasPeerUrl } = host.configure();
    const state = ending ?? (await disk.prepare());
    observer.enter(stateAfter(state));
    await host.openPorts();
    if (!hasPeerUrl) {
      await host.standBy(() => awaitLine(options));
      continue;
    }
    ending = undefined;
    if (state.kind === "removed") await host.standBy(() => awaitRelisting(state.ids, options));
    else if (state.kind === "damaged") await beDamaged(state.damage, options);
    else if (state.kind === "conflict") await beInConflict(state, options, startCheck);
    else {
      if (state.kind === "empty") await beEmpty(options);
      if (!signal.aborted) ending = await beMember(options, startCheck);
    }
  }
}

/** The state that follows from what the disk holds, or from how a member has ended. */
function stateAfter(cause: Ending | { readonly kind: "empty" | "member" }): ProcessState {
  if (cause.kind === "removed" || cause.kind === "damaged") return cause;
  return cause.kind === "empty" ? { kind: "empty" } : { kind: "standby" };
}

function beDamaged(damage: Damage, options: LoopOptions): Promise<void> {
  const { host, observer } = options;
  const show = (wantsReplacement: boolean): void =>
    observer.update({ kind: "damaged", damage, wantsReplacement });
  return host.standBy(() => awaitRepair(damage, options, show));
}

function beInConflict(
  conflict: Conflict,
  { host, observer }: LoopOptions,
  startCheck: StartCheck,
): Promise<void> {
  // A member that is still stopping may vote, so the process has not reported a standby before.
  observer.update({ kind: "standby", data: conflict.data });
  return host.standBy(() => startCheck.standBy(conflict));
}

async function beEmpty(options: LoopOptions): Promise<void> {
  const { host, observer, signal } = options;
  await host.standBy(() =>
    awaitCluster(options, (claim) => observer.update({ kind: "empty", claim })),
  );
  if (signal.aborted) return;
  // The line may have come, or changed, while the process was waiting.
  host.configure();
  await host.openPorts();
}

/** Serves the data directory until the member has to stop. */
async function beMember(options: LoopOptions, startCheck: StartCheck): Promise<Ending> {
  const { host, disk, observer, logger, goneMs } = options;
  observer.enter({ kind: "standby" });
  // Only a log without entries needs the claim, and the start refuses such a log without it.
  const claim = await disk.claims.read().catch(({ message }: Error) => {
    logger.warn("starting without the member's claim", { error: message });
    return undefined;
  });
  const started = await host.startMember({
    start: claim?.start,
    isForced: startCheck.isForced,
    check: (data) => {
      observer.update({ kind: "standby", data });
      return startCheck.check(data);
    },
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
  const show = (readiness: Readiness): void =>
    observer.update({ kind: "member", member, links, readiness });
  show("starting");
  awaitReadiness(started, options, over.signal, show).catch(reject);
  const lastingWait = started.hasClientPort ? undefined : waits.noClientPort();
  if (lastingWait !== undefined) logger.warn(lastingWait.text, { advice: lastingWait.advice });
  const reconciler = new Reconciler({ member, links, observer, logger, lastingWait, end, goneMs });
  void started.removed.then(() => reconciler.noteRemoval());
  reconciler.run().catch(reject);
  const ending = await ended;
  over.abort();
  observer.enter(stateAfter(ending));
  await started.stop();
  return ending;
}
