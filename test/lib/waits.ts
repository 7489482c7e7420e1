/**
 * Measures how long a server keeps other clients waiting, in wall-clock time and in CPU time of its
 * main thread.
 */
import { readFileSync } from "node:fs";

/** How often `ask` is repeated after `work` has ended: the server may still be writing its log. */
const AFTERWARDS = 5;

export interface Wait {
  ms: number;
  cpuMs: number;
}

/** The longest wait for an answer to `ask` until `work` has ended. */
export async function longestWait(
  { pid }: { readonly pid: number },
  ask: () => Promise<unknown>,
  work: Promise<unknown>,
): Promise<Wait> {
  const cpuMs = () => Number.parseInt(readFileSync(`/proc/${pid}/schedstat`, "latin1")) / 1e6;
  const longest = { ms: 0, cpuMs: 0 };
  let left = Number.POSITIVE_INFINITY;
  void Promise.allSettled([work]).then(() => (left = AFTERWARDS));
  while (left-- > 0) {
    const before = { ms: performance.now(), cpuMs: cpuMs() };
    await ask();
    longest.ms = Math.max(longest.ms, performance.now() - before.ms);
    longest.cpuMs = Math.max(longest.cpuMs, cpuMs() - before.cpuMs);
  }
  return longest;
}
