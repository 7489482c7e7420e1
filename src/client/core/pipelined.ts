/** The most calls under way at a time. Each may hold an answer of the largest size in memory. */
const WINDOW = 32;

/** Yields the results of `work` in the order of the items, while the next items are worked on. */
export async function* pipelined<T, R>(
  items: AsyncIterable<T> | Iterable<T>,
  work: (item: T) => Promise<R>,
  window = WINDOW,
): AsyncGenerator<R, void> {
  const pending: Promise<R>[] = [];
  for await (const item of items) {
    const result = work(item);
    // A failure is thrown when its result is yielded, and must not count as unhandled until then.
    result.catch(() => {});
    if (pending.push(result) === window) yield pending.shift()!;
  }
  yield* pending;
}
