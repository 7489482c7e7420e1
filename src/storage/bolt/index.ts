/**
 * bolt: the file format of bbolt, as a state machine without I/O. A file is a tree of pages that
 * are never changed in place: a commit writes new pages beside the old ones, then one meta page
 * that refers to them, and a crash in between leaves the old tree whole. `Db` is the place to
 * begin, then `page.ts` for the bytes, `spill.ts` for a commit, `check/flaws.ts` for the rules
 * that it must keep, and `space/reclaimer.ts` for how the file gets smaller.
 */
export { Bucket } from "./bucket.ts";
export { PageChecksums } from "./checksums.ts";
export { Cursor } from "./cursor.ts";
export { type Commit, Db, type PageRange, type Pin, type UnusedPages } from "./db.ts";
export { BoltError } from "./errors.ts";
export { Lookup } from "./lookup.ts";
export { MemoryFile } from "./memory-file.ts";
export { bothMetas, type Meta, NO_FREELIST, readMeta, writeMeta } from "./meta.ts";
export { isLeafPage, KEY_BYTES_MAX, pageOverflow } from "./page.ts";
export { type PageSource } from "./pager.ts";
export { type FilePlace, type PairListener } from "./places.ts";
export { type Space } from "./space/shrink.ts";
export { type PageWrite } from "./spill.ts";
