import { execFile } from "node:child_process";
import { write } from "node:fs";
import type { Logger } from "../../common/observe/index.ts";

/**
 * Tells systemd that the member serves, for units with `Type=notify`. Writes to the socket that the
 * launcher has connected (notify-socket.sh, or tools/release/prelude.c). Without that socket it
 * runs `systemd-notify`, which systemd accepts from root, or if the unit has `NotifyAccess=all`.
 */
export function notifySystemd(env: NodeJS.ProcessEnv, logger: Logger): void {
  logger.info("notifying init daemon");
  const onSent = (error: Error | null) => {
    if (error === null) logger.info("successfully notified init daemon");
    else logger.error("failed to notify systemd for readiness", { error });
  };
  const [pid, fd] = (env["QUORD_NOTIFY_FD"] ?? "").split(":").map(Number);
  if (!env["NOTIFY_SOCKET"]) onSent(null);
  else if (pid === process.pid) write(fd!, "READY=1", onSent);
  else execFile("systemd-notify", [`--pid=${process.pid}`, "--ready"], onSent);
}
