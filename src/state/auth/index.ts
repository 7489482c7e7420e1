/**
 * Users, roles and their permissions: a part of the replicated state.
 *
 *   key-ranges.ts     sets of keys; `inverted-ranges.ts` handles one special case
 *   rights.ts         what one user may do
 *   records.ts        users and roles in the page file
 *   simple-tokens.ts  the tokens that members hand out through the log
 *   store.ts          all of these together
 *   changes.ts        the rules for changing users and roles
 *
 * This module neither hashes passwords nor checks signatures: `credentials` does both.
 * Source: etcd `server/auth`.
 */
export { AuthChanges, type ChangeLogger, NAME_BYTES_MAX } from "./changes.ts";
export { isValidRange, KeyRanges } from "./key-ranges.ts";
export { EVERYTHING, Rights, ROOT } from "./rights.ts";
export { AuthStore, NOBODY } from "./store.ts";
