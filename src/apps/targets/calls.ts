/** Calls on the disk that the files of this module share. */
import * as fs from "node:fs/promises";
import { dirname, join } from "node:path";
import { makeDirectoriesInPool } from "../../common/files/index.ts";

/** Calls that end together wake the event loop once. More of them would make its turn long. */
const CALLS_AT_ONCE = 48;

/** Calls `work` for each item, several at once. When it rejects, no call is still under way. */
export async function inBatches<T>(
  items: Iterable<T>,
  work: (item: T) => Promise<unknown>,
): Promise<void> {
  const iterator = Iterator.from(items);
  for (let isDone = false; !isDone;) {
    const calls: Promise<unknown>[] = [];
    while (!isDone && calls.length < CALLS_AT_ONCE) {
      const next = iterator.next();
      if (next.done) isDone = true;
      else calls.push(work(next.value));
    }
    const results = await Promise.allSettled(calls);
    const failure = results.find((result) => result.status === "rejected");
    if (failure !== undefined) throw failure.reason;
    // Work that needs no call on the disk would otherwise all happen in one turn.
    if (!isDone) await new Promise(setImmediate);
  }
}

/** Makes a folder and its missing parents. Those that it makes get `mode`, whatever the umask is. */
export async function makeFolders(folder: string, mode: number): Promise<void> {
  const first = await makeDirectoriesInPool(folder, mode);
  if (first === undefined) return;
  for (let made = folder; made.startsWith(first); made = dirname(made))
    await fs.chmod(made, (await fs.stat(made)).mode | mode);
}

/** Follows no link. A recursive `rm` would begin its calls for all files of a folder in one turn. */
export async function removeAll(path: string): Promise<void> {
  if (!(await fs.lstat(path).catch(ifMissing))?.isDirectory()) return fs.rm(path, { force: true });
  const entries = await fs.readdir(path, { withFileTypes: true });
  const files = entries.filter((entry) => !entry.isDirectory());
  await inBatches(files, ({ name }) => fs.unlink(join(path, name)).catch(ifMissing));
  for (const entry of entries) if (entry.isDirectory()) await removeAll(join(path, entry.name));
  await fs.rmdir(path);
}

export function ifMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== "ENOENT") throw error;
}
