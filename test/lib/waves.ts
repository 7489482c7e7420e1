/**
 * Calls `work` for 0 to `count` − 1, `width` at a time. On a busy machine, a member that gets all
 * writes at once lets the last ones time out.
 */
export async function inWaves(
  count: number,
  width: number,
  work: (i: number) => Promise<unknown>,
): Promise<void> {
  for (let first = 0; first < count; first += width) {
    const length = Math.min(width, count - first);
    await Promise.all(Array.from({ length }, (_, i) => work(first + i)));
  }
}
