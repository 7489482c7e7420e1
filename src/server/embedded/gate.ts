/** Holds work back while a member is paused, and runs it in order afterwards. */
export class Gate {
  #held: (() => void)[] | undefined;

  get isClosed(): boolean {
    return this.#held !== undefined;
  }

  /** The number of functions that wait. Callers with an endless supply of work must limit it. */
  get size(): number {
    return this.#held?.length ?? 0;
  }

  pass(work: () => void): void {
    if (this.#held === undefined) work();
    else this.#held.push(work);
  }

  close(): void {
    this.#held ??= [];
  }

  open(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    for (const work of held) work();
  }
}
