import { randomUUID } from "node:crypto";
import { createWriteStream } from "node:fs";
import { rename, rm } from "node:fs/promises";
import { dirname } from "node:path";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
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
    // Under Yarn's Plug'n'Play, `writeFile` takes no iterable.
    const file = createWriteStream(part, { mode: 0o600, flags: "wx", flush: true });
    await pipeline(Readable.from(content), file);
    await retryWhileInUse(() => rename(part, path));
  } catch (error) {
    await rm(part).catch(() => {});
    throw error;
  }
}
