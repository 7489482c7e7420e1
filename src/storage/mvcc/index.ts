/**
 * mvcc: keys with their whole history. In reading order:
 *
 *   records/     how revisions and key-value pairs are stored in the page file
 *   key-index/   which revisions each key has, with a worked example
 *   store.ts     the store: reads, write transactions, past changes, compaction, hashes
 *   range/       how a range of keys is found, sorted, counted, compared and written into a reply
 *   compaction/  how old revisions are removed, and the hashes by which members compare stores
 *   watch/       how changes reach the clients that watch
 */
export type { ChangeList } from "./change-list.ts";
export type { CompactionResult } from "./compaction/compaction.ts";
export { hashAll, OWN_BUCKET_PREFIX } from "./compaction/file-hash.ts";
export type { KeyValueList } from "./range/key-value-list.ts";
export {
  decodeKeyValue,
  type KeyValue,
  KeyValueReader,
} from "./records/key-value.ts";
export type { KvHash } from "./compaction/kv-hash.ts";
export type { PastChange, Place } from "./past-changes.ts";
export type { RangeQuery, RangeResult } from "./range/range.ts";
export type { Usage } from "./range/usage.ts";
export type { RecordScan } from "./records/record-scan.ts";
export type { RecordsSize } from "./records/records-size.ts";
export {
  isTombstone,
  RevisionError,
  readMain,
  readSub,
  revisionKey,
} from "./records/revision.ts";
export { storedRevisionOf } from "./restore.ts";
export { Store } from "./store.ts";
export { StoreError } from "./records/errors.ts";
export type { RevisionRefusal } from "./store-state.ts";
export type { WriteTxn } from "./txn.ts";
export { type WatchCounters, WatchHub } from "./watch/hub.ts";
export type { EventBatch } from "./watch/events.ts";
export type { Changes, History, HistoryScan } from "./watch/history.ts";
export type { WatchRefusal, WatchSink, WatchStream } from "./watch/stream.ts";
export type { Watcher, WatchRequestOptions } from "./watch/watcher.ts";
