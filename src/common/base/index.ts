/**
 * What every module may use: assertions, bytes, checksums, small containers, and sliced work
 * (`slices.ts`). Nothing here depends on what a key, a log or a member is.
 */
export { anyTextToBytes, bytesToAnyText } from "./any-text.ts";
export { assert, unreachable } from "./assert.ts";
export {
  allocBytes,
  base64ToBytes,
  bytesToBase64,
  Arena,
  bytesToHex,
  bytesToKey,
  bytesToText,
  compareBytes,
  compareRegions,
  concatBytes,
  copyBytes,
  EMPTY_BYTES,
  endOfPrefix,
  equalBytes,
  hexToBytes,
  keyAfter,
  keyToBytes,
  textToBytes,
  viewBytes,
} from "./bytes.ts";
export { ByteCollector } from "./byte-collector.ts";
export { ChecksumTotal } from "./checksums/checksum-total.ts";
export { combineCrc32c } from "./checksums/crc32c-combine.ts";
export { crc32c } from "./checksums/crc32c.ts";
export { endsWithDigest, endsWithSector, SHA256_BYTES } from "./checksums/snapshot-digest.ts";
export { counted } from "./counted.ts";
export { type DamagedPart, DamageError } from "./damage.ts";
export { DecodeError, decodeText, encodingOf, utf16Problem } from "./decode-text.ts";
export { deeper } from "./deeper.ts";
export { formatDuration } from "./go-duration.ts";
export { Heap } from "./heap.ts";
export { formatBytes } from "./go-bytes.ts";
export { exponentialBounds, Histogram } from "./histogram.ts";
export { IdMap } from "./id-map.ts";
export {
  executableFileOf,
  executableRecordOf,
  fileOfRecord,
  isFileRecord,
  recordPrefixOf,
} from "./values/file-records.ts";
export {
  isProgressRecord,
  progressRecordOf,
  revisionBeforeParts,
} from "./values/progress-records.ts";
export { withoutLineEnd } from "./values/line-end.ts";
export { withoutFolderMarkers } from "./values/folder-markers.ts";
export {
  isJsonNumber,
  jsonNumber,
  parseExactJson,
  parseJsonWith,
  type UnsafeNumber,
  unsafeNumberOf,
} from "./json-number.ts";
export { Prng } from "./prng.ts";
export { parseProblem, urlProblem } from "./go-url.ts";
export {
  quoteBytes,
  quoteForShell,
  quoteText,
  readableKey,
  readableText,
  runeBytes,
} from "./quote.ts";
export { hideUserinfo, shownArgument, shownArguments, shownValue } from "./secrets.ts";
export {
  andThen,
  asSlices,
  chargeBlocked,
  type Eager,
  firstOf,
  inSlices,
  isSlices,
  LOOK_AHEAD_MAX,
  lookAhead,
  PageMiss,
  pageMissed,
  retry,
  retryIfMissed,
  SLICE,
  SliceBudget,
  type SliceResult,
  type Slices,
} from "./slices.ts";
export { sortInSlices } from "./sort.ts";
export {
  errnoText,
  errnoWord,
  networkErrorText,
  type SystemError,
  systemErrorText,
} from "./system-error.ts";
export { shortened, trimEnd } from "./trim.ts";
export { holdsPassword, looksSecret } from "./values/secrets.ts";
export { TRAILING_COMMA, trailingCommaProblem } from "./values/trailing-comma.ts";
export { hexDump, indentJson, isJson } from "./values/value-layout.ts";
export { Loan, spareMemory } from "./spare-memory.ts";
export { SerialQueue } from "./tasks/serial-queue.ts";
export { backoffMs } from "./tasks/backoff.ts";
export { RepeatedFailures } from "./tasks/repeated-failures.ts";
