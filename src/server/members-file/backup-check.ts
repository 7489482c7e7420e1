import { stat } from "node:fs/promises";
import { isAbsolute } from "node:path";
import { systemErrorText } from "../../common/base/index.ts";
import type { Archive } from "../../storage/archive/index.ts";
import { type Wait, waits } from "../../state/member-list/index.ts";

/**
 * Returns a function that says why the destination of backups forbids a new cluster: it has one, or
 * it cannot be read. All calls share one archive, which bounds its connections and hanging calls.
 */
export function backupCheck(destination: string): () => Promise<Wait | undefined> {
  let archive: Archive | undefined;
  return async () => {
    if (destination === "") return undefined;
    const { hasBackups, openArchive } = await import("../../storage/archive/index.ts");
    try {
      const env = { ...process.env, QUORD_BACKUP_KEY_FILE: undefined };
      archive ??= openArchive(destination, { flags: {}, env });
      if (await hasBackups(archive)) return waits.backupExists(archive.store.url);
      // A store lists a missing folder as empty, but its share may just not be mounted.
      if (isAbsolute(archive.store.url)) await stat(archive.store.url);
      return undefined;
    } catch (error) {
      return waits.backupUnknown(systemErrorText(error as Error));
    }
  };
}
