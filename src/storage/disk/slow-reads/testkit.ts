import { NEVER_BLOCKING } from "./read-pace.ts";
import { ReadThreads } from "./read-threads.ts";

/** Threads for a disk that is always slow. A wait times out only when `sleep` resolves. */
export function slowThreads(sleep = (): Promise<void> => new Promise(() => {})): ReadThreads {
  return new ReadThreads({ poolThreads: 48, pace: NEVER_BLOCKING }, { now: () => 0, sleep });
}
