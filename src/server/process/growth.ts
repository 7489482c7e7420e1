/**
 * How far the heap may grow from one full collection to the next. V8 would derive that from its
 * own limit, which the launcher has lifted. So it is derived here, from the memory that there is.
 */

const MIB = 1024 * 1024;

/**
 * V8 collects the whole heap whenever new buffers add up to a share of the heap's size. The heap is
 * small, so with values of a few KiB the collections take a third of the CPU time. `ample` is V8's
 * largest growth, with which 64 MiB of buffers pile up first. `streaming` is for a process that
 * moves gigabytes and must stay small. With `free`, V8 chooses, up to `ample`.
 */
const PERCENT = { ample: 300, streaming: 100, tight: 30, free: 0 } as const;
/** A heap of at most this share of the memory stays within half of it, even at `ample`. */
const SMALL_HEAP_SHARE = 1 / 8;
/** Between these sizes of memory, V8's default growth rises from `tight` to a doubling. */
const SCALE = { fromBytes: 512 * MIB, toBytes: 4096 * MIB } as const;

export interface GrowthInput {
  readonly wish: "ample" | "streaming" | "usual";
  readonly heapBytes: number;
  /** The least of the hard limit of memory and the heap's limit. */
  readonly memoryBytes: number;
}

/** The value for V8's `--heap-growing-percent`. */
export function growthPercent({ wish, heapBytes, memoryBytes }: GrowthInput): number {
  if (heapBytes > SMALL_HEAP_SHARE * memoryBytes) return PERCENT.tight;
  if (wish !== "usual") return PERCENT[wish];
  if (memoryBytes >= SCALE.toBytes) return PERCENT.free;
  const rise = Math.max(0, memoryBytes - SCALE.fromBytes) / (SCALE.toBytes - SCALE.fromBytes);
  return Math.round(PERCENT.tight + rise * (100 - PERCENT.tight));
}
