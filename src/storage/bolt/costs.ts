/** What the usual steps of a slice cost, measured roughly, in nanoseconds: see `SliceBudget`. */

export const ROW_COST = 60;
export const PAGE_COST = 2000;
/** The cost of a call of a `PlaceListener` or a `PairListener`. */
export const PLACE_COST = 2000;
