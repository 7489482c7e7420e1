import { initOf } from "../../common/command-line/index.ts";
import type { Logger } from "../../common/observe/index.ts";
import { after } from "../../common/timers/index.ts";

/** A stop that takes longer than this ends the process at once. */
const STOP_MS_MAX = 10_000;

/** Go's names, which the log shows. */
const SIGNAL_NAMES = { SIGTERM: "terminated", SIGINT: "interrupt" } as const;

type StopSignal = keyof typeof SIGNAL_NAMES;

interface Stop {
  readonly logger: Logger;
  readonly stop: () => Promise<void>;
  readonly die: (error: unknown) => never;
}

/**
 * SIGTERM and SIGINT stop the member; then the process ends by the same signal, or with status 0 as
 * the main process of a container. More signals in the meantime are ignored. Until this function is
 * called, a signal ends the process at once. All of this is what etcd does.
 */
export function stopOnSignals({ logger, stop, die }: Stop): void {
  let isStopping = false;
  const onSignal = (signal: StopSignal) => {
    if (isStopping) return;
    isStopping = true;
    logger.info("received signal; shutting down", { signal: SIGNAL_NAMES[signal] });
    stopInTime(stop, die).then(() => endBy(signal, logger), die);
  };
  process.on("SIGTERM", onSignal);
  process.on("SIGINT", onSignal);
}

export function stopInTime(stop: Stop["stop"], die: (error: unknown) => void): Promise<void> {
  const timer = after(STOP_MS_MAX, () => die(new Error("the stop took too long"))).unref();
  return stop().then(() => timer.stop());
}

function endBy(signal: StopSignal, logger: Logger): void {
  // The kernel ignores a signal that the first process of a container sends itself. So a
  // container that is stopped ends with 0, also if the launcher is that process.
  if (process.pid === 1 || initOf(process.env) !== undefined) process.exit(0);
  logger.flush();
  process.removeAllListeners(signal);
  process.kill(process.pid, signal);
}
