/**
 * The files of a member: the write-ahead log, the page file, snapshots, the data directory and its
 * lock. This module reads and writes; what the content means is decided in `wal` and `bolt`.
 */
export { v2StoreJson } from "../wal/index.ts";
export { clearUnused } from "./clear.ts";
export {
  checkDataDir,
  type DataDir,
  dataDirPaths,
  prepareDataDir,
  refuseUnfinishedRestore,
  RESTORE_FOLDER,
  removeUnfinished,
  TAKEOVER_RECORD,
} from "./data-dir.ts";
export { defragment } from "./defragment.ts";
export { DurableLog } from "./durable-log.ts";
export {
  DiskError,
  type FileIo,
  nodeFileIo,
  readOnlyFileIo,
  renameFile,
  syncDirectory,
  writeNewFile,
} from "./file-io.ts";
export { LockError, lockFile, openLocked } from "./lock.ts";
export { makeDirectories } from "../../common/files/index.ts";
export { MemoryFiles } from "./memory-files.ts";
export { mend } from "./mend.ts";
export { PageFiles } from "./page-files.ts";
export { NEVER_BLOCKING } from "./slow-reads/read-pace.ts";
export { ReadThreads, type ReadThreadsOptions } from "./slow-reads/read-threads.ts";
export { SnapshotFiles, type SnapshotFilesOptions } from "./snapshot-files.ts";
export {
  createWal,
  type LogBatch,
  type OpenedWal,
  openWal,
  WalFiles,
  type WalOptions,
} from "./wal-files.ts";
export { WatchedIo } from "./watched-io.ts";
export { readEntries, readWal, readWalIds, type WalContent, walExists } from "./wal-reader.ts";
export {
  commitTo,
  PAGE_GROWTH_BYTES,
  PageFile,
  type PageFileOptions,
  runSlices,
  withPages,
} from "./page-file.ts";
