/**
 * Calls `leave` as soon as the reader calls `return` or `throw`. A plain generator would make these
 * calls wait for a pending `next`, and runs no `finally` before its first `next`. `leave` must end
 * the wait of the generator.
 */
export function leavable<T>(
  items: AsyncGenerator<T, void>,
  leave: () => unknown,
): AsyncGenerator<T, void> {
  for (const name of ["return", "throw"] as const) {
    const end = items[name].bind(items);
    items[name] = (value) => {
      leave();
      return end(value);
    };
  }
  return items;
}
