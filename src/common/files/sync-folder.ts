import { open } from "node:fs/promises";
import { dirname } from "node:path";
import { flagsToSync } from "../system/index.ts";

/** How SMB, FUSE and others say that they cannot sync a directory. EIO is a real failure. */
const CANNOT_SYNC = /^E(INVAL|NOTSUP|NOSYS|NOTTY|BADF|ISDIR|ACCES|PERM|NOENT)$/;

/**
 * Makes the creation, renaming or removal of `path` durable, where its file system can do that.
 * Rejects with the system's error if the sync fails.
 */
export async function syncFolderOf(path: string): Promise<void> {
  try {
    const folder = await open(dirname(path), flagsToSync());
    await folder.sync().finally(() => folder.close());
  } catch (error) {
    if (!CANNOT_SYNC.test((error as NodeJS.ErrnoException).code ?? "")) throw error;
  }
}
