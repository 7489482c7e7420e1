import { stat } from "node:fs/promises";
import { RepeatedFailures } from "../../common/base/index.ts";
import type { Logger } from "../../common/observe/index.ts";
import { sleep } from "../../common/timers/index.ts";
import { type Archive, readKeysAgain } from "../../storage/archive/index.ts";
import type { Status } from "./steps/status.ts";

const POLL_MS = 1000;

export interface KeyFileWatch {
  readonly logger: Logger;
  readonly status: Pick<Status, "failures">;
  readonly signal: AbortSignal;
}

/**
 * Polls the archive's key file until the signal aborts, and calls `onChange` when its keys change.
 * If the file cannot be used, the old keys stay in use. Each such poll still counts as a failure,
 * because the next start of the process would fail.
 */
export async function followKeyFile(
  { keyFile, keys }: Pick<Archive, "keyFile" | "keys">,
  { logger, status, signal }: KeyFileWatch,
  onChange: (keys: Archive["keys"]) => void,
): Promise<void> {
  // Only a regular file is polled. A pipe, as from a shell's `<(...)`, can be read only once.
  if (keyFile === undefined || (await stat(keyFile).catch(() => undefined))?.isFile() === false) {
    return;
  }
  let ids = keys.map(({ id }) => id);
  const failures = new RepeatedFailures();
  for (await sleep(POLL_MS, signal); !signal.aborted; await sleep(POLL_MS, signal)) {
    try {
      const found = await readKeysAgain(keyFile);
      if (failures.end()) logger.info("the key file can be used again");
      const [before, now] = [ids, found.map(({ id }) => id)];
      if (now.join() === before.join()) continue;
      logger.info("the key file has changed", { encrypting: now[0], keys: now.join() });
      if (!now.includes(before[0]!)) {
        const what = "the key file has lost a key; the moments stored with it still need it";
        logger.warn(what, { key: before[0] });
      }
      ids = now;
      onChange(found);
    } catch (error) {
      const { message } = error as Error;
      if (failures.isNew({ message })) logger.warn("keeping the keys as they were", { error });
      status.failures++;
    }
  }
}
