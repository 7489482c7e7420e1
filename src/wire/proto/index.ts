/**
 * The messages of etcd's API, of raft and of the log, as protobuf, JSON and text, and the errors
 * that clients get. `api.ts` has most messages as tables; the hot ones have codecs of their own.
 */
export {
  COMPARE_RESULT,
  COMPARE_TARGET,
  type Compare,
  type DeleteRangeRequest,
  decodeDeleteRangeRequest,
  decodePutRequest,
  decodeRangeRequest,
  decodeTxnRequest,
  HeaderWriter,
  type PutRequest,
  type RangeRequest,
  type RequestOp,
  type ResponseHeader,
  SORT_ORDER,
  SORT_TARGET,
  txnOf,
  type TxnRequest,
} from "./kv-codec.ts";
export {
  BYTES,
  FIXED32,
  FIXED64,
  ProtoError,
  Reader,
  Utf8Error,
  VARINT,
  varintBytes,
  Writer,
} from "./wire.ts";
export {
  encodeInternalRequest,
  internalRequestBytesMax,
  entryTimeMs,
  type Identity,
  InternalRequest,
  REQUEST,
  type RequestId,
  requestIn,
  STAMP_BYTES,
  V2Request,
  withStamp,
  writeStamp,
} from "./internal-codec.ts";
export { packEntry, unpackEntries } from "./backup-codec.ts";
/** The tables and types of all messages of the API, for example `api.RangeResponse`. */
export * as api from "./api.ts";
export {
  CODE,
  codeName,
  type ErrorName,
  errorNames,
  type Failure,
  fail,
} from "./errors.ts";
export { FILE_DESCRIPTORS, type FileDescriptor } from "./gen/descriptors.ts";
export { RPC } from "./gen/methods.ts";
export { messageToJson } from "./json.ts";
export { jsonToProtobuf } from "./json-read.ts";
export { FROM_KEY, isOpenEnd, type KeyRange, prefixEnd, prefixRange } from "./key-range.ts";
export { PASSWORD_BYTES_MAX } from "./password.ts";
export { BUMP_MIN, RESTORED_REVISION_MIN, REVISIONS_PER_MS_MAX } from "./revision-bump.ts";
export { decodeForLog, entryText, messageText, putText, txnText } from "./text.ts";
export {
  decodeMessage,
  encodeBriefly,
  encodedBytes,
  encodeMessage,
  hasMoreFields,
  exactly,
  type FieldInfo,
  type Init,
  type MessageOf,
  type Schema,
  withAnyText,
} from "./schema.ts";
export {
  decodeLogMetadata,
  encodeLogMetadata,
  EMPTY_ENTRY,
  encodeSnapshot,
  entryBytes,
  type LogMetadata,
  readConfState,
  readEntry,
  readHardState,
  readSnapshot,
  readWalSnapshot,
  writeConfState,
  writeEntry,
  writeHardState,
  writeWalSnapshot,
} from "./raftpb.ts";
export { readRaftMessage, writeRaftMessage } from "./raft-message.ts";
export * from "./raft-types.ts";
export {
  type Allocator,
  decodeWatchRequest,
  encodeEventField,
  encodeWatchIdField,
  FRAGMENT_FIELD,
  type StoredEvent,
  type WatchControl,
  type WatchCreateRequest,
  type WatchRequest,
  withoutPreviousPair,
  withPreviousPair,
  writeWatchControl,
  writeWatchId,
} from "./watch-codec.ts";
