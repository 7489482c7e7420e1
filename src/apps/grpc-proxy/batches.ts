/**
 * Lets callers share work. Each key has one run at a time, and all callers that ask during a run
 * share the next run. So no caller gets a result from a run that began before it asked.
 */
export class Batches<T> {
  readonly #running = new Map<string, { readonly run: Promise<T>; next?: Promise<T> }>();

  /** `work` has to be the same for all callers of a key. */
  ask(key: string, work: () => Promise<T>): Promise<T> {
    const current = this.#running.get(key);
    const begin = (): Promise<T> => this.#begin(key, work);
    return current === undefined ? begin() : (current.next ??= current.run.then(begin, begin));
  }

  #begin(key: string, work: () => Promise<T>): Promise<T> {
    const run = work().finally(() => {
      if (this.#running.get(key)!.next === undefined) this.#running.delete(key);
    });
    this.#running.set(key, { run });
    return run;
  }
}
