import { readdir } from "node:fs/promises";

/** How many files this process has open; undefined without /proc. */
export async function openFiles(): Promise<number | undefined> {
  const names = await readdir("/proc/self/fd").catch(() => undefined);
  // The list includes the descriptor that was opened to read it.
  return names && names.length - 1;
}

/** Memory of the process in bytes; undefined without /proc, from which Node reads it. */
export function memoryUsage(): NodeJS.MemoryUsage | undefined {
  try {
    return process.memoryUsage();
  } catch {
    return undefined;
  }
}
