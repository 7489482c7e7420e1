import { ReadThreads } from "./read-threads.ts";

/** Threads for a disk that is always slow. A wait times out only when `sleep` resolves. */
export function slowThreads(sleep = (): Promise<void> => new Promise(() => {})): ReadThreads {
  const pace = { mayBlock: () => false, isSlow: () => true, blocked() {}, loaded() {} };
  return new ReadThreads({ poolThreads: 48, pace }, { now: () => 0, sleep });
}
