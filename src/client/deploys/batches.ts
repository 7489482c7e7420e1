/** Why a text is no size of a batch. */
export function batchProblem(size: string): string | undefined {
  const isValid = /^(?:[1-9]\d{0,8}|(?:100|[1-9]\d?)%)$/.test(size);
  return isValid ? undefined : "expected a number of machines, such as 2, or a share, such as 25%";
}

export interface Candidate {
  readonly machine: string;
  /** The keys of the changed files that the machine follows. */
  readonly keys: readonly string[];
  /** Names what the machine would put to the test: those keys, and the prefixes that bring them. */
  readonly tries: readonly string[];
}

/**
 * Divides the `waiting` machines into batches of `size`, which must have no `batchProblem`. A share
 * refers to all machines, and is rounded down. The very first batch has one machine. No two
 * machines of a batch try something that no earlier one has tried, so a bad file of the load
 * balancers reaches one of them, even if the first machine was a web server.
 */
export function batchesOf(
  waiting: readonly Candidate[],
  size: string,
  named: readonly Candidate[],
): string[][] {
  const number = Number.parseInt(size, 10);
  const share = Math.floor(((waiting.length + named.length) * number) / 100);
  const length = Math.max(1, size.endsWith("%") ? share : number);
  const tried = new Set(named.flatMap(({ tries }) => tries));
  const batches: string[][] = [];
  for (let left = waiting; left.length > 0;) {
    const batch = nextBatch(left, named.length + batches.length === 0 ? 1 : length, tried);
    for (const { tries } of batch) for (const one of tries) tried.add(one);
    batches.push(Array.from(batch, ({ machine }) => machine));
    left = left.filter((candidate) => !batch.has(candidate));
  }
  return batches;
}

function nextBatch(
  waiting: readonly Candidate[],
  length: number,
  tried: ReadonlySet<string>,
): Set<Candidate> {
  const batch = new Set<Candidate>();
  const trying = new Set<string>();
  for (const candidate of waiting) {
    if (candidate.tries.some((one) => trying.has(one))) continue;
    for (const one of candidate.tries) if (!tried.has(one)) trying.add(one);
    if (batch.add(candidate).size === length) break;
  }
  return batch;
}
