/**
 * The content of a segment: for each index from the first to the last in its name,
 *
 *   0   u64be  term
 *   8   u8     raft's type of the entry
 *   9   u32be  length of the data
 *   13  ...    data
 */
import { assert } from "../../common/base/index.ts";
import type { Entry } from "../../wire/proto/index.ts";
import { ByteStream } from "../object-store/index.ts";
import type { Archive } from "./archive.ts";
import { damaged, readObject } from "./envelope.ts";
import type { Segment } from "./names.ts";

const HEAD_BYTES = 13;
/** A reader holds a segment in memory, and refuses one with more content. */
const SEGMENT_BYTES_MAX = 1024 * 1024 * 1024;

export function encodeSegment(entries: readonly Entry[]): Uint8Array {
  const length = entries.reduce((sum, { data }) => sum + HEAD_BYTES + data.length, 0);
  assert(length <= SEGMENT_BYTES_MAX, "a segment is too large to be read again");
  const bytes = Buffer.allocUnsafe(length);
  let at = 0;
  for (const [i, { index, term, type, data }] of entries.entries()) {
    assert(index === entries[0]!.index + i, "the entries of a segment are consecutive");
    bytes.writeUInt32BE(Math.floor(term / 2 ** 32), at);
    bytes.writeUInt32BE(term % 2 ** 32, at + 4);
    bytes[at + 8] = type;
    bytes.writeUInt32BE(data.length, at + 9);
    bytes.set(data, at + HEAD_BYTES);
    at += HEAD_BYTES + data.length;
  }
  return bytes;
}

/** All entries of a segment, after the whole object is checked. Their data share one buffer. */
export async function readSegment(archive: Archive, segment: Segment): Promise<Entry[]> {
  const stream = new ByteStream(readObject(archive, segment));
  const bytes = await stream.take(SEGMENT_BYTES_MAX + 1).finally(() => stream.close());
  const entries = bytes.length > SEGMENT_BYTES_MAX ? undefined : decodeSegment(bytes, segment);
  if (entries !== undefined) return entries;
  throw damaged(archive, segment, "it does not hold the entries that its name promises");
}

function decodeSegment(bytes: Uint8Array, { firstIndex, lastIndex }: Segment): Entry[] | undefined {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const entries: Entry[] = [];
  let at = 0;
  for (let index = firstIndex; index <= lastIndex; index++) {
    const start = at + HEAD_BYTES;
    if (start > bytes.length) return undefined;
    const term = view.getUint32(at) * 2 ** 32 + view.getUint32(at + 4);
    if (!Number.isSafeInteger(term)) return undefined;
    const end = start + view.getUint32(at + 9);
    entries.push({ term, index, type: bytes[at + 8]!, data: bytes.subarray(start, end) });
    at = end;
  }
  return at === bytes.length ? entries : undefined;
}
