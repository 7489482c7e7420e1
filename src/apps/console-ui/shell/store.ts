import { useLayoutEffect, useState } from "preact/hooks";

/** A value of the whole page, which components can follow. */
export class Store<T> {
  #value: T;
  readonly #listeners = new Set<() => void>();

  constructor(value: T) {
    this.#value = value;
  }

  get value(): T {
    return this.#value;
  }

  set(value: T): void {
    if (value === this.#value) return;
    this.#value = value;
    for (const listener of this.#listeners) listener();
  }

  /** Returns a function that removes the listener. */
  listen(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }
}

export function useStore<T>(store: Store<T>): T {
  const [, show] = useState(() => store.value);
  useLayoutEffect(() => {
    const update = () => show(() => store.value);
    update();
    return store.listen(update);
  }, [store]);
  return store.value;
}

/** Whether somebody can see the tab. */
export const visibility = new Store(!document.hidden);
document.addEventListener("visibilitychange", () => visibility.set(!document.hidden));
