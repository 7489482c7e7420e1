/**
 * Keeps what the user has typed and not saved while there is no session. Drafts are part of the
 * user's state (`user-state.ts`), so they are only in memory, and never reach another user.
 */
import { type Dispatch, type StateUpdater, useLayoutEffect, useRef, useState } from "preact/hooks";
import { token } from "./api.ts";
import { hasLeaveGuard } from "./router.ts";
import { UserStore } from "./user-state.ts";

/** The states of the forms that were open when the session ended. A form takes its own back. */
const interrupted = new UserStore(() => new Map<string, unknown>());
const emptinessChecks: (() => boolean)[] = [];

/**
 * As `useState`, for a form: if the session ends, the same user gets the state back after the next
 * sign-in. The state that opens the form must be a draft too. `name` is unique in the page, and
 * includes the key or folder that the state is about, as in `edit shop/name`. A state without a
 * name, such as a password, is not kept.
 */
export function useDraft<T>(name: string | undefined, initial: T): [T, Dispatch<StateUpdater<T>>] {
  // After a sign-out, the component still has the old map, which nobody reads.
  const [kept] = useState(interrupted.value);
  const isKept = name !== undefined && kept.has(name);
  const [state, setState] = useState(() => (isKept ? (kept.get(name) as T) : initial));
  const latest = useRef(state);
  latest.current = state;
  useLayoutEffect(() => {
    if (name === undefined) return undefined;
    kept.delete(name);
    return () => {
      if (token.value === undefined) kept.set(name, latest.current);
    };
  }, []);
  return [state, setState];
}

/** A draft that belongs to no form, so that it also outlasts a visit to other views. */
export function draftStore<T>(empty: T, isEmpty: (draft: T) => boolean): UserStore<T> {
  const store = new UserStore(() => empty);
  emptinessChecks.push(() => isEmpty(store.value));
  return store;
}

/** Whether an open form, or a `draftStore`, has unsaved changes. */
export function hasUnsaved(): boolean {
  return hasLeaveGuard() || !emptinessChecks.every((isEmpty) => isEmpty());
}
