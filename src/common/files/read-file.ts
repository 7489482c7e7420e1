import { closeSync, createReadStream, openSync, readSync } from "node:fs";
import { after } from "../timers/index.ts";
import { readUpTo } from "./read-up-to.ts";

const READ_MS_MAX = 5000;
/** A longer file fails with EFBIG. Node.js would read a pipe or a device until memory runs out. */
const FILE_BYTES_MAX = 256 * 2 ** 20;
const CHUNK_BYTES = 64 * 1024;

/** Returns the contents of a file. Throws the system's error with the path. */
export type ReadFile = (path: string) => Buffer;

/** Reads synchronously. Only a tool, or a program that does not serve yet, may do that. */
export const readFileNow: ReadFile = (path) => {
  try {
    return readBounded(path);
  } catch (error) {
    throw Object.assign(error as Error, { path });
  }
};

/** Reads in the thread pool, for as long as that takes. Rejects with the system's error. */
export async function readFileInPool(path: string): Promise<Buffer> {
  return (await readUpTo(createReadStream(path), FILE_BYTES_MAX)) ?? failTooLarge(path);
}

const reading = new Map<string, Promise<Buffer>>();

/**
 * Reads in the thread pool. Rejects with the system's error, or after `timeoutMs` (5 s by default)
 * with ETIMEDOUT. Callers share a read that is under way, so a file that hangs holds one thread
 * however often it is tried.
 */
export function readFileInTime(path: string, timeoutMs: number = READ_MS_MAX): Promise<Buffer> {
  const read = reading.get(path) ?? readFileInPool(path).finally(() => reading.delete(path));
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

function readBounded(path: string): Buffer {
  const descriptor = openSync(path, "r");
  try {
    const chunks: Buffer[] = [];
    const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
    for (let bytes = 0; bytes <= FILE_BYTES_MAX;) {
      const length = readSync(descriptor, chunk);
      if (length === 0) return Buffer.concat(chunks);
      chunks.push(Buffer.from(chunk.subarray(0, length)));
      bytes += length;
    }
    return failTooLarge(path);
  } finally {
    closeSync(descriptor);
  }
}

function failTooLarge(path: string): never {
  const error = new Error(`read ${path}: file too large`);
  throw Object.assign(error, { code: "EFBIG", syscall: "read", path });
}
