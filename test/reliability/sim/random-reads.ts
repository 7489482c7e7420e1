import { Prng } from "../../../src/common/base/index.ts";
import type { ReadThreadsOptions } from "../../../src/storage/disk/index.ts";

let isForced = false;

/** Runs a check that cannot wait for a page: all its reads block. */
export function withBlockingReads<T>(check: () => T): T {
  isForced = true;
  try {
    return check();
  } finally {
    isForced = false;
  }
}

/** Reads that change at random between blocking and threads: often or seldom, by the seed. */
export function randomReads(seed: number): ReadThreadsOptions {
  const random = new Prng(seed);
  const readsPerChange = [2, 20, 500][random.below(3)]!;
  let isSlow = random.oneIn(2);
  const read = (): void => {
    if (random.oneIn(readsPerChange)) isSlow = !isSlow;
  };
  const pace = {
    mayBlock: () => isForced || !isSlow,
    isSlow: () => isSlow,
    blocked: read,
    loaded: read,
  };
  return { poolThreads: random.oneIn(2) ? 4 : 48, pace };
}
