import { randomUUID } from "node:crypto";
import { rename, rm, writeFile } from "node:fs/promises";
import { dirname } from "node:path";
import { retryWhileInUse } from "../system/index.ts";
import { makeDirectoriesInPool } from "./make-directories.ts";

/**
 * Writes a file that only its owner may read, and makes its directory. Readers, and the next start
 * after a crash, find the old content or the new one. Rejects with the system's error.
 */
export async function replacePrivateFile(
  path: string,
  content: string | Iterable<string>,
): Promise<void> {
  const part = `${path}.${randomUUID()}`;
  try {
    await makeDirectoriesInPool(dirname(part));
    await writeFile(part, content, { mode: 0o600, flag: "wx", flush: true });
    await retryWhileInUse(() => rename(part, path));
  } catch (error) {
    await rm(part).catch(() => {});
    throw error;
  }
}
