/**
 * The state of the page that belongs to the signed-in user. It outlasts the end of a session, so
 * that the user can sign in again and go on. `forgetUser` resets all of it, at a sign-out and
 * before another user sees the page.
 *
 * So whatever a view keeps outside its components must be in a `UserStore`.
 */
import { Store } from "./store.ts";

const resets: (() => void)[] = [];
/** Counts the calls of `forgetUser`. */
let generation = 0;

/** A store that `forgetUser` resets. Create it only at the top of a module: it is never freed. */
export class UserStore<T> extends Store<T> {
  constructor(initial: () => T) {
    super(initial());
    resets.push(() => this.set(initial()));
  }
}

export function forgetUser(): void {
  generation++;
  for (const reset of resets) reset();
}

/**
 * Settles as `work` does, but never after `forgetUser`. A slow action of the last user therefore
 * shows nothing to the next user, and sends no further request with that user's token.
 */
export function forThisUser<T>(work: Promise<T>): Promise<T> {
  const begun = generation;
  return work.finally(() => generation !== begun && new Promise(() => {}));
}
