/** Stored text for which an operation has no single sensible result, such as `30s == 30`. */

/** Fails the rendering, unless the other side of an `and` or `or` decides the condition. */
export class Ambiguous extends Error {}

/** As `items.some(test)`. An ambiguous item is an error only if no other item passes. */
export function somePasses<T>(items: readonly T[], test: (item: T) => boolean): boolean {
  let failure: Ambiguous | undefined;
  for (const item of items) {
    try {
      if (test(item)) return true;
    } catch (error) {
      if (!(error instanceof Ambiguous)) throw error;
      failure = error;
    }
  }
  if (failure !== undefined) throw failure;
  return false;
}
