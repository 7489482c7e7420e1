import { formatDuration, SLICE } from "../../../common/base/index.ts";

/** The time of all slices of one run. The pauses between them do not count. */
const WORK_MS_MAX = 10_000;
/** A look at the clock costs as much as a step. */
const STEPS_PER_LOOK = 8;

type Work = Generator<unknown, unknown, unknown>;

/**
 * Runs a generator in slices, so that a large file delays no DNS answer. Liquid's own ways to run
 * one never leave the turn of the event loop. At the limit of time, the generator gets an error.
 */
export async function runInSlices<T>(
  root: Iterator<unknown, T, never>,
  workMsMax = WORK_MS_MAX,
): Promise<T> {
  const run = new Run(root as Work);
  for (let workMs = 0; ; await new Promise(setImmediate)) {
    const startedAt = performance.now();
    do {
      for (let i = 0; i < STEPS_PER_LOOK; i++) if (!run.step()) return run.result() as T;
    } while (performance.now() - startedAt < SLICE.nanoseconds / 1e6);
    workMs += performance.now() - startedAt;
    if (workMs <= workMsMax) continue;
    run.fail(new Error(`the rendering takes more than ${formatDuration(workMsMax)}`));
    while (run.step());
    return run.result() as T;
  }
}

/** Liquid's generators yield other generators, and get back what those return or throw. */
class Run {
  readonly #stack: Work[];
  /** What the innermost generator gets next. */
  #value: unknown;
  #isError = false;

  constructor(root: Work) {
    this.#stack = [root];
  }

  /** Returns whether there is more to do. */
  step(): boolean {
    const work = this.#stack.at(-1)!;
    try {
      const { done, value } = this.#isError ? work.throw(this.#value) : work.next(this.#value);
      if (done === true) this.#stack.pop();
      if (isWork(value)) this.#stack.push(value);
      this.#value = value;
      this.#isError = false;
    } catch (error) {
      this.#stack.pop();
      this.fail(error);
    }
    return this.#stack.length > 0;
  }

  fail(error: unknown): void {
    this.#value = error;
    this.#isError = true;
  }

  result(): unknown {
    if (this.#isError) throw this.#value;
    return this.#value;
  }
}

export function isWork(value: unknown): value is Work {
  return typeof (value as Partial<Work> | undefined)?.throw === "function";
}
