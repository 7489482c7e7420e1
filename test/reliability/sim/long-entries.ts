import type { Slices } from "../../../src/common/base/index.ts";
import type { Applied, State } from "../../../src/state/apply/index.ts";

/**
 * Makes each request in the log take slice after slice for as long as `isLong`, like a transaction
 * that compares many keys. Raft goes on meanwhile, and later entries queue in the applier.
 */
export function prolongEntries(state: State, isLong: () => boolean): void {
  const apply = state.apply.bind(state);
  function* applyLater(...args: Parameters<State["apply"]>): Slices<Applied> {
    while (isLong()) yield;
    const applied = apply(...args);
    return "next" in applied ? yield* applied : applied;
  }
  state.apply = (entry, waiting) =>
    entry.data.length > 0 && isLong() ? applyLater(entry, waiting) : apply(entry, waiting);
}
