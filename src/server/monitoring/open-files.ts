import type { Logger } from "../../common/observe/index.ts";
import { every } from "../../common/timers/index.ts";
import { fileLimit } from "../../wire/sockets/index.ts";
import { openFiles } from "../process/index.ts";

const EVERY_MS = 600_000;
const SHARE_MAX = 0.8;

/**
 * Checks the open files now and every ten minutes, and warns if 80% of their limit is used. Returns
 * a function that stops the checks.
 */
export function watchOpenFiles(logger: Logger): () => void {
  const look = async () => {
    const [used = 0, limit = Infinity] = [await openFiles(), fileLimit()];
    if (used >= SHARE_MAX * limit) logger.warn("80% of file descriptors are used", { used, limit });
  };
  void look();
  const timer = every(EVERY_MS, () => void look()).unref();
  return () => timer.stop();
}
