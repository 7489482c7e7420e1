/**
 * Changes of keys as quordctl and quordutl show them. In reading order: `value-lines.ts` has a
 * value, `key-change.ts` the difference of two pairs, and `history-printer.ts` a list of changes.
 * `history-flags.ts` has the command line that asks for such a list, and `compaction.ts` says
 * where one is incomplete.
 */
export { compactionNote } from "./compaction.ts";
export { HISTORY_FLAGS, type HistoryQuery, historyQuery, pointOf } from "./history-flags.ts";
export { HistoryPrinter } from "./history-printer.ts";
export { changeView } from "./key-change.ts";
export { valueLines } from "./value-lines.ts";
