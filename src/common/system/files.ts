import { constants } from "node:fs";
import { sleep } from "../timers/index.ts";
import { system } from "./traits.ts";

/** The pauses between the attempts of `retryWhileInUse`. */
const PAUSES_MS = [10, 40, 150, 300, 500, 1000, 3000];

/** The flags with which to open a file or a directory only to sync it. */
export function flagsToSync(): number {
  return system.syncsReadOnly ? constants.O_RDONLY : constants.O_RDWR;
}

/**
 * Whether an error only says that Windows does not sync this directory: it is on a share, or the
 * user may add folders to it but no files, as in `C:\`. NTFS journals names in their order, so the
 * sync of a later name also makes the earlier ones durable.
 */
export function cannotSyncDirectory(error: unknown): boolean {
  return !system.syncsReadOnly && /^E(PERM|ACCES|BUSY|ISDIR|INVAL|NOTSUP)$/.test(codeOf(error));
}

/**
 * Calls `rename`. On Windows, virus scanners and indexers briefly open each new file, which makes a
 * rename fail. There it is repeated for five seconds, and then rejects with the last error.
 */
export async function retryWhileInUse(rename: () => Promise<void>): Promise<void> {
  for (const pauseMs of system.replacesOpenFiles ? [] : PAUSES_MS) {
    try {
      return await rename();
    } catch (error) {
      if (!/^E(PERM|ACCES|BUSY)$/.test(codeOf(error))) throw error;
    }
    await sleep(pauseMs);
  }
  return rename();
}

const codeOf = (error: unknown): string => (error as NodeJS.ErrnoException).code ?? "";
