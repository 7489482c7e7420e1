import { allocBytes, assert, spareMemory } from "../../common/base/index.ts";
import { type Entry, entryBytes } from "./types.ts";

const SLAB_BYTES = 256 * 1024;
const SLAB_ENTRIES = 1024;

/** Up to 1024 consecutive entries. Entry `i` has the bytes from `ends[i - 1]` to `ends[i]`. */
interface Slab {
  readonly first: number;
  count: number;
  readonly terms: Float64Array;
  readonly types: Uint8Array;
  readonly ends: Uint32Array;
  readonly bytes: Uint8Array;
}

/**
 * Stores consecutive log entries in a few large buffers, so that the garbage collector sees few
 * objects. The memory of empty slabs is reused.
 */
export class EntrySlabs {
  #slabs: Slab[] = [];

  /** Adds an entry, which must follow the last one. */
  append(entry: Entry): void {
    const { index, data } = entry;
    let slab = this.#slabs.at(-1);
    assert(slab === undefined || index === slab.first + slab.count, "entries are consecutive");
    if (slab === undefined || !fits(slab, data.length)) slab = this.#open(index, data.length);
    const at = slab.count++;
    const start = at === 0 ? 0 : slab.ends[at - 1]!;
    slab.terms[at] = entry.term;
    slab.types[at] = entry.type;
    slab.ends[at] = start + data.length;
    slab.bytes.set(data, start);
  }

  /** The term of a stored entry. */
  term(index: number): number {
    const slab = this.#slabs[this.#find(index)]!;
    return slab.terms[index - slab.first]!;
  }

  /** A stored entry, whose data is valid until the next change. */
  view(index: number): Entry {
    return view(this.#slabs[this.#find(index)]!, index);
  }

  /** Removes the slabs that end before `index`. Some entries before `index` may remain. */
  dropBefore(index: number): void {
    let drop = 0;
    for (const slab of this.#slabs) {
      if (slab.first + slab.count > index) break;
      drop++;
    }
    for (const slab of this.#slabs.splice(0, drop)) spareMemory.give(slab.bytes);
  }

  /** Removes the entries from `index` on. */
  truncate(index: number): void {
    for (;;) {
      const slab = this.#slabs.at(-1);
      if (slab === undefined || slab.first + slab.count <= index) return;
      slab.count = Math.max(0, index - slab.first);
      if (slab.count > 0) return;
      spareMemory.give(this.#slabs.pop()!.bytes);
    }
  }

  clear(): void {
    this.truncate(0);
  }

  /** Copies the stored entries of `[from, to)` within `bytesMax`, but at least one. */
  read(from: number, to: number, bytesMax: number): Entry[] {
    const views: Entry[] = [];
    let bytes = 0;
    let dataBytes = 0;
    for (let at = this.#find(from); views.length < to - from; at++) {
      const slab = this.#slabs[at]!;
      const end = Math.min(to, slab.first + slab.count);
      for (let index = from + views.length; index < end; index++) {
        const entry = view(slab, index);
        bytes += entryBytes(entry);
        if (bytes > bytesMax && views.length > 0) return owned(views, dataBytes);
        dataBytes += entry.data.length;
        views.push(entry);
      }
    }
    return owned(views, dataBytes);
  }

  #find(index: number): number {
    let low = 0;
    let high = this.#slabs.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if (this.#slabs[middle]!.first <= index) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  /** An entry that is larger than a usual slab has one of its own. */
  #open(first: number, length: number): Slab {
    const slab = {
      first,
      count: 0,
      terms: new Float64Array(SLAB_ENTRIES),
      types: new Uint8Array(SLAB_ENTRIES),
      ends: new Uint32Array(SLAB_ENTRIES),
      bytes: spareMemory.take(Math.max(length, SLAB_BYTES)),
    };
    this.#slabs.push(slab);
    return slab;
  }
}

function fits(slab: Slab, length: number): boolean {
  const used = slab.count === 0 ? 0 : slab.ends[slab.count - 1]!;
  return slab.count < SLAB_ENTRIES && used + length <= slab.bytes.length;
}

function view(slab: Slab, index: number): Entry {
  const at = index - slab.first;
  const start = at === 0 ? 0 : slab.ends[at - 1]!;
  const data = slab.bytes.subarray(start, slab.ends[at]!);
  return { term: slab.terms[at]!, index, type: slab.types[at]!, data };
}

/**
 * Copies the entries' bytes: entries may wait in the queue to a slow follower after their slab was
 * reused.
 */
function owned(views: readonly Entry[], dataBytes: number): Entry[] {
  const bytes = allocBytes(dataBytes);
  let end = 0;
  return views.map(({ term, index, type, data }) => {
    bytes.set(data, end);
    const start = end;
    end += data.length;
    return { term, index, type, data: bytes.subarray(start, end) };
  });
}
