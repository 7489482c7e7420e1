/** Fixed, evenly spread parts of the tables of long checks. */

/** Every `step`th item, beginning with the one at the index `first`. */
export function everyNth<T>(items: readonly T[], step: number, first: number = 0): T[] {
  return items.filter((_, at) => at % step === first);
}

/** Returns a filter that accepts the first item of each kind, and then every `step`th of it. */
export function everyNthOfKind(step: number): (kind: string) => boolean {
  const counts = new Map<string, number>();
  return (kind) => {
    const count = counts.get(kind) ?? 0;
    counts.set(kind, count + 1);
    return count % step === 0;
  };
}
