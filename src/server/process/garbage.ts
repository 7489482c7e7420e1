/** A collection takes time in proportion to the heap, so it must free this share of the heap's size. */
const HEAP_SHARE = 1 / 2;
/** Less garbage is not worth a collection, however small the heap is. */
const GARBAGE_BYTES_MIN = 16 * 1024 * 1024;
/** The fewest samples from one collection to the next. A busy process has V8's own in between. */
const SAMPLES_MIN = 4;

export interface MemorySample {
  readonly heapBytes: number;
  /** All buffers, whether they are in use or garbage. */
  readonly bufferBytes: number;
  /** Spare buffers that were dropped since the previous sample. */
  readonly droppedBytes: number;
}

/**
 * Decides when to collect buffers that V8 would keep for long. V8 waits for 64 MiB of new ones,
 * which suits a burst. Under steady traffic that takes a minute, in which the garbage of the last
 * burst stays, too.
 */
export class GarbageEstimate {
  /**
   * The bytes of buffers that are assumed to be in use. A buffer that was both made and dropped
   * since the last collection counts twice as garbage, which only brings the next one forward.
   */
  #usedBytes = Number.POSITIVE_INFINITY;
  #samples = 0;

  /** Takes a sample. If it returns true, the caller must begin a collection. */
  isDue({ heapBytes, bufferBytes, droppedBytes }: MemorySample): boolean {
    this.#usedBytes = Math.min(this.#usedBytes, bufferBytes) - droppedBytes;
    const worthBytes = Math.max(GARBAGE_BYTES_MIN, HEAP_SHARE * heapBytes);
    if (++this.#samples < SAMPLES_MIN || bufferBytes - this.#usedBytes < worthBytes) return false;
    this.#usedBytes = bufferBytes;
    this.#samples = 0;
    return true;
  }
}
