/**
 * Keys as quordctl and quordutl take and print them: `key-range.ts` reads a range from arguments,
 * and `json.ts` writes messages as etcd's client does. Short commands load this module, so it is
 * small.
 */
export { folderHint, folderMeant, singleKey } from "./folder-hint.ts";
export { messageJson } from "./json.ts";
export { keyRange, type RangeFlags } from "./key-range.ts";
