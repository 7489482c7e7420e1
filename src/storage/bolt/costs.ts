/** What the usual steps of a slice cost, measured roughly, in nanoseconds: see `SliceBudget`. */

export const ROW_COST = 60;
export const PAGE_COST = 2000;
