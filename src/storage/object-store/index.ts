/**
 * Places that keep named bytes: a folder, or a bucket of S3. `store.ts` says what both promise.
 * This module knows nothing of what the objects hold.
 */
export { ByteStream, type Chunks } from "./byte-stream.ts";
export { openStore, STORE_FLAGS, type StoreOptions } from "./open.ts";
export { type ObjectStore, type StoredObject, StoreError } from "./store.ts";
