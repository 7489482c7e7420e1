/** How large V8's heap may become, and how much of that is used. */
import { totalmem } from "node:os";
import { getHeapSpaceStatistics, getHeapStatistics } from "node:v8";
import { kernelText } from "../../common/command-line/index.ts";

const MIB = 1024 * 1024;
/** V8 gives each page of its heap a memory mapping, and aborts if the kernel refuses one. */
const PAGE_BYTES = 256 * 1024;
/** V8's limit for the whole heap includes a young generation of this many semi-spaces. */
const SEMI_SPACES = 3;
/**
 * The share of the heap's bound that a process plans with. From 80 % on, V8 may spend most of its
 * time on collections that free little. With this share, requests are refused before that.
 */
const USABLE_SHARE = 0.9;

export interface HeapLimit {
  /** Bytes of the old generation. */
  readonly bytes: number;
  /** What raises the limit, as an instruction for the log. */
  readonly remedy: string;
}

/** The bounds of the heap, each in bytes. */
export interface HeapBounds {
  readonly v8: number;
  readonly machine: number;
  readonly mappings: number;
}

const REMEDIES: Readonly<Record<keyof HeapBounds, string>> = {
  // V8 aborts if it gets both flags.
  v8: "restart the member with a larger --max-old-space-size and no --max-heap-size in QUORD_NODE_OPTIONS, or with neither",
  machine: "restart the member on a machine with more memory",
  mappings: "raise the sysctl vm.max_map_count, and restart the member",
};

/**
 * The least of the heap's bounds. V8 fixes its own at the start, by default at half of the least
 * hard or soft limit of memory. So the launcher passes one that no heap reaches.
 */
export function heapLimit(bounds: HeapBounds = heapBounds()): HeapLimit {
  const causes = Object.keys(REMEDIES) as (keyof HeapBounds)[];
  const cause = causes.reduce((least, next) => (bounds[next] < bounds[least] ? next : least));
  return { bytes: Math.floor(USABLE_SHARE * bounds[cause]), remedy: REMEDIES[cause] };
}

function heapBounds(): HeapBounds {
  const youngBytes = SEMI_SPACES * startFlag("max-semi-space-size") * MIB;
  const mappings = Number.parseInt(kernelText("/proc/sys/vm/max_map_count"), 10);
  return {
    v8: getHeapStatistics().heap_size_limit - youngBytes,
    machine: totalmem() || Number.POSITIVE_INFINITY,
    mappings: mappings * PAGE_BYTES || Number.POSITIVE_INFINITY,
  };
}

/** Bytes in the old generation, with garbage. New large objects count, since they go there next. */
export function heapUsedBytes(): number {
  const old = getHeapSpaceStatistics().filter((space) => space.space_name !== "new_space");
  return old.reduce((bytes, space) => bytes + space.space_used_size, 0);
}

/** The number that Node's command line gives a flag of V8; 0, which is V8's default, if none. */
export function startFlag(name: `max-${"heap" | "old-space" | "semi-space"}-size`): number {
  const flag = process.execArgv.findLast((word) => word.replaceAll("_", "-").includes(`-${name}=`));
  return Number(flag?.split("=")[1] ?? 0);
}
