/**
 * The format of the write-ahead log: frames and their checksums, names of segments, the state that
 * a log contains, and when damage at its end may be cut off. It does not access files.
 */
export { commitsPreviousChange, isChange } from "./changes.ts";
export { CommittedEntries } from "./committed.ts";
export { WalError } from "./errors.ts";
export { Frame, type FrameStatus, RECORD, RecordEncoder } from "./record.ts";
export { findIntactRecord, isOneTornWrite, lacksPart } from "./repair.ts";
export { type Place, type Recovered, Replay } from "./replay.ts";
export { Salvage } from "./salvage.ts";
export {
  holdsLog,
  SEGMENT_BYTES,
  type SegmentName,
  segmentName,
  segmentsOf,
  segmentsToPurge,
} from "./segment.ts";
export {
  decodeSnapFile,
  encodeSnapFile,
  snapDatabaseIndex,
  snapDatabaseName,
  snapFileName,
} from "./snap-file.ts";
export { type StoredMember, v2StoreJson } from "./v2-store.ts";
