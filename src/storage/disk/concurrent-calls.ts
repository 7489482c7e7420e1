import type { ReadThreads } from "./slow-reads/read-threads.ts";

/**
 * Makes a file call for each item, several at a time, so the calls may end in any order. On a busy
 * machine each wait for a thread costs a time slice, and concurrent calls share that wait.
 *
 * libuv's pool has one queue for all files. If all calls began at once, a write of the log would
 * queue behind them, and for ever if their disk hangs. So only one call runs in the caller's own
 * thread, and each further one in a thread that `threads` lends. Without `threads`, the calls run
 * one after the other.
 *
 * No call begins after one has failed. The first error is thrown only when no call is under way any
 * more, since the caller may then reuse the buffers or close the file.
 */
export async function callConcurrently<T>(
  items: readonly T[],
  threads: Pick<ReadThreads, "lend" | "takeBack"> | undefined,
  call: (item: T) => Promise<void>,
): Promise<void> {
  const errors: unknown[] = [];
  let next = 0;
  const callInTurn = async (): Promise<void> => {
    try {
      while (next < items.length && errors.length === 0) await call(items[next++]!);
    } catch (error) {
      errors.push(error);
    }
  };
  const running = [callInTurn()];
  while (next < items.length && errors.length === 0 && threads?.lend()) {
    running.push(callInTurn().then(() => threads.takeBack()));
  }
  await Promise.all(running);
  if (errors.length > 0) throw errors[0];
}
