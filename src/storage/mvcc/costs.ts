/** What the usual steps of a slice cost, measured roughly, in nanoseconds: see `SliceBudget`. */

/** To step to the next key of the index. */
export const KEY_COST = 200;
/** To find a record by its revision. */
export const RECORD_COST = 4000;
/** To read the next record of a scan. */
export const SCAN_COST = 1000;
/** To compare two items while sorting. */
export const COMPARE_COST = 50;
