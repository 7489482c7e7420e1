/**
 * Checks histories of clients, from real processes or from the simulation. `checkHistory` takes all
 * operations and watches, and returns the violations.
 */
export { checkHistory } from "./check.ts";
export { targetOf, TARGETS } from "./compares.ts";
export { drawCompare, drawReadOnlyTxn, withReads } from "./draw.ts";
export { mergeWatches } from "./log.ts";
export {
  type Answer,
  type Change,
  type Compare,
  type History,
  type Operation,
  type Pair,
  possibleWrites,
  type Read,
  type Request,
  type Span,
  type Step,
  type WatchMessage,
  type Watched,
  type Write,
} from "./types.ts";
