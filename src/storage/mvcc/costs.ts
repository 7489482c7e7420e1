/** What the usual steps of a slice cost, measured roughly, in nanoseconds: see `SliceBudget`. */

/** The cost of stepping to the next key of the index. */
export const KEY_COST = 200;
/** The cost of finding a record by its revision. */
export const RECORD_COST = 4000;
/** The cost of reading the next record of a scan. */
export const SCAN_COST = 1000;
/** The cost of comparing two items while sorting. */
export const COMPARE_COST = 50;
