/** Why a text is no size of a batch. */
export function batchProblem(size: string): string | undefined {
  const isValid = /^(?:[1-9]\d{0,8}|(?:100|[1-9]\d?)%)$/.test(size);
  return isValid ? undefined : "expected a number of machines, such as 2, or a share, such as 25%";
}

/**
 * Divides machines into batches of `size`, which must have no `batchProblem`. A share refers to
 * `total` machines, and is rounded down. With `beginsWithOne`, the first batch has one machine.
 */
export function batchesOf(
  machines: readonly string[],
  size: string,
  { total, beginsWithOne }: { readonly total: number; readonly beginsWithOne: boolean },
): string[][] {
  const number = Number.parseInt(size, 10);
  const length = Math.max(1, size.endsWith("%") ? Math.floor((total * number) / 100) : number);
  const batches: string[][] = [];
  for (let from = 0; from < machines.length; from += batches.at(-1)!.length) {
    batches.push(machines.slice(from, from + (beginsWithOne && from === 0 ? 1 : length)));
  }
  return batches;
}
