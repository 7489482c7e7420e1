import { readFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { after } from "../timers/index.ts";

const READ_MS_MAX = 5000;

/** Returns the contents of a file. Throws the system's error with the path. */
export type ReadFile = (path: string) => Buffer;

/** Reads synchronously. Only a tool, or a program that does not serve yet, may do that. */
export const readFileNow: ReadFile = (path) => {
  try {
    return readFileSync(path);
  } catch (error) {
    throw Object.assign(error as Error, { path });
  }
};

const reading = new Map<string, Promise<Buffer>>();

/**
 * Reads in the thread pool. Rejects with the system's error, or after `timeoutMs` (5 s by default)
 * with ETIMEDOUT. Callers share a read that is under way, so a file that hangs holds one thread
 * however often it is tried.
 */
export function readFileInTime(path: string, timeoutMs: number = READ_MS_MAX): Promise<Buffer> {
  const read = reading.get(path) ?? readFile(path).finally(() => reading.delete(path));
  reading.set(path, read);
  return new Promise((resolve, reject) => {
    const timer = after(timeoutMs, () => {
      reject(Object.assign(new Error(`read ${path}: i/o timeout`), { code: "ETIMEDOUT" }));
    });
    read
      .then(resolve, (error) => reject(Object.assign(error, { path })))
      .finally(() => timer.stop());
  });
}
