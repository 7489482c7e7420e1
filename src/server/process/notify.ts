import { execFile } from "node:child_process";
import { write } from "node:fs";
import type { Logger } from "../../common/observe/index.ts";

/** Ten years. systemd ignores an extension by "infinity". */
const EXTENSION_MICROSECONDS = 10 * 365 * 86_400 * 1e6;

/** Tells systemd that the member is ready, for units with `Type=notify`. */
export function notifySystemd(env: NodeJS.ProcessEnv, logger: Logger): void {
  logger.info("notifying init daemon");
  send("READY=1", env, (error) => {
    if (error === null) logger.info("successfully notified init daemon");
    else logger.error("failed to notify systemd for readiness", { error });
  });
}

/** Asks systemd not to end this start after `TimeoutStartSec`. The unit stays "activating". */
export function extendSystemdStart(env: NodeJS.ProcessEnv, logger: Logger): void {
  send(`EXTEND_TIMEOUT_USEC=${EXTENSION_MICROSECONDS}`, env, (error) => {
    if (error !== null) logger.error("failed to ask systemd for a longer start", { error });
  });
}

/**
 * Writes to the socket that the launcher has connected (notify-socket.sh, or
 * tools/release/prelude.c). Without that socket it runs `systemd-notify`, which systemd accepts
 * from root, or if the unit has `NotifyAccess=all`.
 */
function send(text: string, env: NodeJS.ProcessEnv, onSent: (error: Error | null) => void): void {
  const [pid, fd] = (env["QUORD_NOTIFY_FD"] ?? "").split(":").map(Number);
  if (!env["NOTIFY_SOCKET"]) onSent(null);
  else if (pid === process.pid) write(fd!, text, onSent);
  else execFile("systemd-notify", [`--pid=${process.pid}`, text], onSent);
}
