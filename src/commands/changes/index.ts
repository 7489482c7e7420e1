/**
 * Formats changes of keys for quordctl and quordutl. In reading order: `value-lines.ts` formats a
 * value, `key-change.ts` the difference between two states of a key, and `history-printer.ts` a
 * list of changes. `history-flags.ts` parses the command line that asks for such a list, and
 * `compaction.ts` warns that a list may be incomplete.
 */
export { compactionNote } from "./compaction.ts";
export { HISTORY_FLAGS, type HistoryQuery, historyQuery, pointOf } from "./history-flags.ts";
export { HistoryPrinter } from "./history-printer.ts";
export { changeJson, changeView, valueDiff } from "./key-change.ts";
export { valueLines } from "./value-lines.ts";
