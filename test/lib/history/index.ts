/**
 * Checks histories of clients, from real processes or from the simulation. `checkHistory` takes all
 * operations and watches, and returns the violations.
 */
export { checkHistory } from "./check.ts";
export { mergeWatches } from "./log.ts";
export {
  type Answer,
  type Change,
  type Compare,
  type History,
  type Operation,
  type Pair,
  type Request,
  type Span,
  type WatchMessage,
  type Watched,
  type Write,
} from "./types.ts";
