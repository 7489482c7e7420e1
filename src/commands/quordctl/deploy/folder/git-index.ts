/**
 * Reads the paths in Git's index, of the versions 2 to 4 (see gitformat-index). Numbers are
 * big-endian.
 *
 *   header      "DIRC", u32 version, u32 number of entries
 *   each entry  24 bytes of times and inode, u32 mode, 12 bytes of owner and size, the hash,
 *               u16 flags, u16 more flags if EXTENDED is set, and the path:
 *                 version 2, 3  the path, and 1 to 8 NULs up to a multiple of 8 bytes
 *                 version 4     how many bytes to cut off the previous path, the new end, a NUL
 *   extensions  each with 4 letters, u32 length, and data
 *   the hash of all that
 */
import type { IndexEntry } from "./repository.ts";

const HEADER_BYTES = 12;
const MODE_AT = 24;
const HASH_AT = 40;
const EXTENDED = 0x4000;
const SKIP_WORKTREE = 0x4000;

export function kindOfMode(mode: number): IndexEntry["kind"] {
  if (mode === 0o120000) return "link";
  if (mode === 0o160000) return "submodule";
  return mode & 0o100 ? "executable" : "file";
}

/** Undefined for a file that is cut off, has another version, or is only a part of the index. */
export function decodeIndex(bytes: Buffer, hashBytes: number): Map<string, IndexEntry> | undefined {
  const end = bytes.length - hashBytes;
  if (end < HEADER_BYTES || bytes.toString("latin1", 0, 4) !== "DIRC") return undefined;
  const version = bytes.readUInt32BE(4);
  if (version < 2 || version > 4) return undefined;
  const index = new Map<string, IndexEntry>();
  let path: Buffer = Buffer.alloc(0);
  let at = HEADER_BYTES;
  for (let left = bytes.readUInt32BE(8); left > 0; left--) {
    const start = at;
    at += HASH_AT + hashBytes + 2;
    if (at > end) return undefined;
    const isExtended = (bytes.readUInt16BE(at - 2) & EXTENDED) !== 0;
    const isSparse = isExtended && (bytes.readUInt16BE(at) & SKIP_WORKTREE) !== 0;
    if (isExtended) at += 2;
    const cut = version === 4 ? varintAt(bytes, at) : { value: path.length, end: at };
    const nul = bytes.indexOf(0, cut.end);
    if (nul < 0 || cut.value > path.length) return undefined;
    path = Buffer.concat([path.subarray(0, path.length - cut.value), bytes.subarray(cut.end, nul)]);
    at = version === 4 ? nul + 1 : start + ((nul - start + 8) & ~7);
    index.set(path.toString(), { kind: kindOfMode(bytes.readUInt32BE(start + MODE_AT)), isSparse });
  }
  // With the extension "link", most entries are in another file (`core.splitIndex`).
  for (; at + 8 <= end; at += 8 + bytes.readUInt32BE(at + 4))
    if (bytes.toString("latin1", at, at + 4) === "link") return undefined;
  return at === end ? index : undefined;
}

/** Seven bits in a byte, the high ones first. Each byte that is not the last adds 1. */
function varintAt(bytes: Buffer, start: number): { value: number; end: number } {
  let value = 0;
  for (let at = start; ; at++) {
    const byte = bytes[at] ?? 0;
    value += byte & 0x7f;
    if (byte < 0x80) return { value, end: at + 1 };
    value = (value + 1) * 0x80;
  }
}
