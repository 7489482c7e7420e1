import { existsSync } from "node:fs";
import { cgroupFolders, polledKernelText } from "../../common/command-line/index.ts";
import { sleep } from "../../common/timers/index.ts";
import type { MemoryBudget, MemoryLevel, MemoryPort } from "../api/index.ts";
import { collectAtOnce } from "./full-collection.ts";
import type { HeapLimit } from "./heap.ts";
import { memoryUsage } from "./process-usage.ts";

/** Requests that need more than this are the heavy ones: they are the first to be refused. */
const LIGHT_BYTES = 64 * 1024;
/** The share of the limit at which each level begins. `MemoryLevel` explains the first three. */
export const LEVELS = {
  short: 0.65,
  veryShort: 0.7,
  scarce: 0.75,
  /**
   * A heavy request that has waited `WAIT_MS` in vain is refused only here, since the allocator may
   * never return free memory.
   */
  veryScarce: 0.8,
  /** Light requests are refused, too. */
  full: 0.85,
  /** New connections and streams are refused, if there are many. */
  exhausted: 0.9,
} as const;
/** The shares of the limit that make a `MemoryBudget`. */
const BUDGET = { storeMin: 1 / 4, notable: 1 / 16, main: 1 / 4 } as const;
/** Under load a member needs this much beside its keys and leases. A small one makes do with less. */
const WORK_BYTES = 192 * 1024 * 1024;
/** Garbage is collected when memory has grown by this share of the limit since the last collection. */
const GROWTH_SHARE = 1 / 16;
/**
 * A small member favours size from the level `scarce` on, until its memory falls to this share.
 * The gap is wider than what that saves, so the choice does not flip back and forth.
 */
const SPEED_SHARE = 1 / 2;
/** Below this share of the heap's limit, V8's own collections come early enough. */
const COLLECTED_HEAP_SHARE = 1 / 2;
/** Time between two collections while heavy requests are refused. */
const COLLECT_MS = 1000;
/**
 * A measurement of memory is reused for up to `SAMPLE_MS`. Before a request is refused, memory is
 * measured again if the last measurement is older than `SAMPLE_AGAIN_MS`.
 */
const SAMPLE_MS = 100;
const SAMPLE_AGAIN_MS = 5;
/**
 * A process makes garbage only while it works. So the timer measures only after the event loop has
 * worked for `SAMPLE_WORK_MS`, or else after `SAMPLE_IDLE_MS`.
 */
const SAMPLE_WORK_MS = 10;
const SAMPLE_IDLE_MS = 1000;
/** A start that is short of memory stops for a collection when it has grown by this share. */
const START_GROWTH_SHARE = 1 / 32;
/** Time between two readings of the hard limit, which may change while the process runs. */
const LIMIT_MS = 1000;
/**
 * What the kernel charges a control group for a socket: 4 KiB for its structures, and a page as
 * soon as anything arrives. That happens to all sockets at once when their client ends.
 */
const SOCKET_BYTES = 8 * 1024;
/** How long a heavy request waits for memory before it is refused, and how many may wait. */
const WAIT_MS = 2000;
const WAIT_STEP_MS = 20;
const WAITING_MAX = 1000;
/** Time between two log lines about refusals. */
const REPORT_MS = 10_000;
/** Share of the limit that the page cache may take. Spare buffers may take the same again. */
const CACHE_SHARE = 1 / 32;
/** Spare buffers of this size are enough for the log entries, changes and pages of one commit. */
const SPARE_BYTES_MAX = 128 * 1024 * 1024;
/**
 * Share of the limit for log entries that are kept for members which receive a snapshot. A small
 * limit gives up to `smallShare`, to reach `smallBytes`.
 */
const HELD_ENTRIES = { share: 1 / 4, smallShare: 1 / 2, smallBytes: 256 * 1024 * 1024 } as const;
/** With less memory than this, fewer entries of the log are kept in memory. */
const AMPLE_BYTES = 1024 * 1024 * 1024;

export interface MemoryGaugeOptions {
  /** The bytes of `--memory-limit-bytes`; infinite when it is not set. */
  readonly limitBytes: number;
  /** Reads the bytes at which the system kills the process; infinite if it does not. */
  readonly hardLimitBytes?: () => number;
  /** The limit of V8's heap, and the bytes in use. The levels apply to the heap, too. */
  readonly heap?: HeapLimit & { readonly usedBytes: () => number };
  readonly heldBytes?: () => number;
  readonly now?: () => number;
  readonly sleep?: (ms: number) => Promise<unknown>;
  /** Milliseconds that the event loop has waited for events so far. */
  readonly idleMs?: () => number;
  /** Starts a collection of garbage. */
  readonly collect?: () => void;
  /** Collects garbage before it returns. */
  readonly collectAtOnce?: () => void;
  /** Called when the engine should begin or cease to save memory at the cost of CPU time. */
  readonly favour?: (goal: "size" | "speed") => void;
  /** Called at most every `REPORT_MS` while requests are refused, with fields for the log. */
  readonly onScarce?: (fields: object) => void;
  /** Called when a new hard limit has changed `limitBytes`, with fields for the log. */
  readonly onNewLimit?: (fields: object) => void;
}

const DEFAULTS: Required<Omit<MemoryGaugeOptions, "limitBytes">> = {
  hardLimitBytes: () => Number.POSITIVE_INFINITY,
  heap: { bytes: Number.POSITIVE_INFINITY, remedy: "", usedBytes: () => 0 },
  heldBytes,
  now: () => performance.now(),
  sleep,
  idleMs: () => performance.nodeTiming.idleTime,
  collect: () => {},
  collectAtOnce,
  favour: () => {},
  onScarce: () => {},
  onNewLimit: () => {},
};

/** The measured use of one kind of memory, in bytes. */
class Use {
  bytes = 0;
  /** The least use since the last collection. */
  least = Number.POSITIVE_INFINITY;

  note(bytes: number): void {
    this.bytes = bytes;
    this.least = Math.min(this.least, bytes);
  }

  hasGrown(limitBytes: number): boolean {
    return this.bytes > this.least + GROWTH_SHARE * limitBytes;
  }
}

/**
 * Compares the memory that the process holds with its limit, and the heap with the heap's limit.
 * Refuses requests that do not fit into both.
 */
export class MemoryGauge implements MemoryPort {
  /** The lower of the setting and the hard limit; infinite without either. */
  limitBytes: number;
  budget: MemoryBudget;
  /** Counts the open sockets, whose memory in the kernel counts towards a hard limit. */
  sockets = (): number => 0;
  readonly #options: Required<MemoryGaugeOptions>;
  /** The limit for which `fit` sizes the caches. They keep that size. */
  readonly #firstLimitBytes: number;
  #hardLimitBytes: number;
  readonly #held = new Use();
  readonly #heap = new Use();
  #sampledAt = Number.NEGATIVE_INFINITY;
  #reportedAt = Number.NEGATIVE_INFINITY;
  #collectedAt = Number.NEGATIVE_INFINITY;
  /** The least bytes that `checkStart` has seen since its last collection. */
  #leastAtStart = 0;
  #favoursSize = false;
  /** Bytes that were admitted since the last measurement. */
  #promised = 0;
  /** Requests that wait for memory. */
  #waiting = 0;
  /** Requests refused so far. */
  shed = 0;

  constructor(options: MemoryGaugeOptions) {
    this.#options = { ...DEFAULTS, ...options };
    this.#hardLimitBytes = this.#options.hardLimitBytes();
    this.limitBytes = this.#firstLimitBytes = Math.min(options.limitBytes, this.#hardLimitBytes);
    this.budget = budgetOf(this.limitBytes);
  }

  /** The page cache that fits the limit, and the bounds of the log entries kept in memory. */
  fit({ pageCacheBytes }: { readonly pageCacheBytes: number }) {
    return {
      pageCacheBytes: Math.min(pageCacheBytes, Math.floor(this.limitBytes * CACHE_SHARE)),
      memoryScale: Math.min(1, this.limitBytes / AMPLE_BYTES),
      heldEntriesBytesMax: Math.max(
        this.limitBytes * HELD_ENTRIES.share,
        Math.min(this.limitBytes * HELD_ENTRIES.smallShare, HELD_ENTRIES.smallBytes),
      ),
    };
  }

  get hasHardLimit(): boolean {
    return Number.isFinite(this.#hardLimitBytes);
  }

  hasReached(level: MemoryLevel): boolean {
    this.#measure(SAMPLE_AGAIN_MS);
    return this.#usedShare >= LEVELS[level];
  }

  get isAmple(): boolean {
    return this.limitBytes >= AMPLE_BYTES;
  }

  /** Bytes of buffers that may be kept for reuse. */
  get spareBytes(): number {
    return Math.min(SPARE_BYTES_MAX, this.limitBytes * CACHE_SHARE);
  }

  /**
   * Follows the hard limit. Also measures memory on a timer, and not only when a request asks for
   * some: compactions make garbage while no request comes, and a measurement starts its collection.
   */
  watch(every: (ms: number, work: () => void) => void): void {
    let workedMs = 0;
    every(SAMPLE_MS, () => {
      const workMs = this.#options.now() - this.#options.idleMs();
      const hasWorked = workMs - workedMs >= SAMPLE_WORK_MS;
      if (hasWorked) workedMs = workMs;
      this.#measure(hasWorked ? SAMPLE_AGAIN_MS : SAMPLE_IDLE_MS);
    });
    every(LIMIT_MS, () => this.#readLimit());
  }

  /**
   * Call this often during a start. A start can refuse nothing, and makes garbage faster than V8
   * collects it in steps. Near a hard limit it would be killed, so it waits for whole collections.
   */
  checkStart(): void {
    if (!this.hasHardLimit) return;
    this.#measure(0);
    const [{ bytes }, limitBytes] = [this.#held, this.#hardLimitBytes];
    this.#leastAtStart = Math.min(this.#leastAtStart, bytes);
    if (bytes < LEVELS.scarce * limitBytes) return;
    if (bytes < this.#leastAtStart + START_GROWTH_SHARE * limitBytes) return;
    this.#options.collectAtOnce();
    this.#measure(0);
    this.#leastAtStart = this.#held.bytes;
  }

  admits(bytes: number, hasBegun = false): boolean {
    // A read that has begun and does not seem to fit gets a new measurement first: its earlier
    // slices usually took far less memory than was reserved for them.
    if (hasBegun && this.#promised > 0 && !this.#hasCapacity(bytes, LEVELS.full)) this.#measure(0);
    const share = hasBegun || bytes <= LIGHT_BYTES ? LEVELS.full : LEVELS.scarce;
    return this.#fits(bytes, share) || this.#refuse();
  }

  admitsMore(heldBytes: number): boolean {
    const leastLimitBytes = Math.min(this.limitBytes, this.#options.heap.bytes);
    if (heldBytes < BUDGET.notable * leastLimitBytes) return true;
    this.#measure(SAMPLE_AGAIN_MS);
    return this.#usedShare < LEVELS.exhausted || this.#refuse();
  }

  survives(bytes: number): boolean {
    if (!this.hasHardLimit) return true;
    // This is asked of deletes, which are the way out of a full heap. So the heap does not count.
    this.#measure(SAMPLE_AGAIN_MS);
    const neededBytes = this.#held.bytes + this.#promised + bytes;
    if (neededBytes > LEVELS.full * this.#hardLimitBytes) return this.#refuse();
    this.#promised += bytes;
    return true;
  }

  waitFor(bytes: number): true | Promise<boolean> {
    if (this.#fits(bytes, LEVELS.scarce)) return true;
    return this.#waiting < WAITING_MAX ? this.#wait(bytes) : Promise.resolve(this.#refuse());
  }

  async #wait(bytes: number): Promise<boolean> {
    const until = this.#options.now() + WAIT_MS;
    this.#waiting++;
    let fits = false;
    while (!fits && this.#options.now() < until) {
      await this.#options.sleep(WAIT_STEP_MS);
      fits = this.#fits(bytes, LEVELS.scarce);
    }
    this.#waiting--;
    return fits || this.#fits(bytes, LEVELS.veryScarce) || this.#refuse();
  }

  #fits(bytes: number, share: number): boolean {
    this.#measure(SAMPLE_MS);
    if (!this.#hasCapacity(bytes, share)) this.#measure(SAMPLE_AGAIN_MS);
    if (!this.#hasCapacity(bytes, share)) return false;
    this.#promised += bytes;
    return true;
  }

  #hasCapacity(bytes: number, share: number): boolean {
    // Most bytes of a request are in buffers, so a large one is no reason to expect a full heap.
    const fitsHeap = this.#heap.bytes + this.#promised <= share * this.#options.heap.bytes;
    return fitsHeap && this.#held.bytes + this.#promised + bytes <= share * this.limitBytes;
  }

  get #heapShare(): number {
    return this.#heap.bytes / this.#options.heap.bytes;
  }

  /** The used share of the limit or of the heap's limit, whichever is larger. */
  get #usedShare(): number {
    return Math.max(this.#held.bytes / this.limitBytes, this.#heapShare);
  }

  #refuse(): false {
    this.shed++;
    this.#report();
    return false;
  }

  #report(): void {
    const now = this.#options.now();
    if (now - this.#reportedAt < REPORT_MS) return;
    this.#reportedAt = now;
    this.#options.onScarce({ ...this.#shortage(), refused: this.shed });
  }

  /** The fields for the log that say which limit is near, and whether a restart helps. */
  #shortage(): object {
    const { bytes, remedy } = this.#options.heap;
    if (this.#heapShare === this.#usedShare)
      return { "heap-bytes": this.#heap.bytes, "heap-limit-bytes": bytes, remedy };
    return { "resident-bytes": this.#held.bytes, ...this.#limitFields() };
  }

  #limitFields(): object {
    const wasLowered = this.limitBytes < this.#firstLimitBytes;
    const remedy = "restart the member, so that its caches fit the lowered limit";
    // As for --memory-limit-bytes, 0 stands for no limit.
    const shownBytes = Number.isFinite(this.limitBytes) ? this.limitBytes : 0;
    return { "limit-bytes": shownBytes, ...(wasLowered && { remedy }) };
  }

  #readLimit(): void {
    this.#hardLimitBytes = this.#options.hardLimitBytes();
    const limitBytes = Math.min(this.#options.limitBytes, this.#hardLimitBytes);
    if (limitBytes === this.limitBytes) return;
    this.limitBytes = limitBytes;
    this.budget = budgetOf(limitBytes);
    this.#options.onNewLimit(this.#limitFields());
    this.#measure(0);
  }

  /** Measures anew, unless the last measurement is younger than `ageMs`. */
  #measure(ageMs: number): void {
    const now = this.#options.now();
    if (now - this.#sampledAt < ageMs) return;
    this.#sampledAt = now;
    const kernelBytes = this.hasHardLimit ? this.sockets() * SOCKET_BYTES : 0;
    this.#held.note(Number.isFinite(this.limitBytes) ? this.#options.heldBytes() + kernelBytes : 0);
    this.#heap.note(this.#options.heap.usedBytes());
    this.#promised = 0;
    this.#chooseGoal();
    this.#maybeCollect(now);
  }

  #chooseGoal(): void {
    const share = this.#favoursSize ? SPEED_SHARE : LEVELS.scarce;
    const favoursSize = !this.isAmple && this.#held.bytes > share * this.limitBytes;
    if (favoursSize !== this.#favoursSize) this.#options.favour(favoursSize ? "size" : "speed");
    this.#favoursSize = favoursSize;
  }

  #maybeCollect(now: number): void {
    const hasGrown =
      this.#held.hasGrown(this.limitBytes) ||
      (this.#heapShare > COLLECTED_HEAP_SHARE && this.#heap.hasGrown(this.#options.heap.bytes));
    const isScarce = this.#usedShare > LEVELS.scarce;
    if (!hasGrown && !(isScarce && now - this.#collectedAt >= COLLECT_MS)) return;
    this.#collectedAt = now;
    for (const use of [this.#held, this.#heap]) use.least = use.bytes;
    this.#options.collect();
  }
}

function budgetOf(limitBytes: number): MemoryBudget {
  return {
    storeBytes: Math.max(BUDGET.storeMin * limitBytes, LEVELS.scarce * limitBytes - WORK_BYTES),
    notableBytes: BUDGET.notable * limitBytes,
    mainBytes: BUDGET.main * limitBytes,
  };
}

/**
 * Bytes of this process that the system cannot reclaim. Pages of files do not count (Node.js's own
 * program is the largest): the system drops them when memory is short and reads them again.
 */
function heldBytes(): number {
  const status = polledKernelText("/proc/self/status");
  let bytes = 0;
  for (const [, kib] of status.matchAll(/^Rss(?:Anon|Shmem):\s+(\d+) kB$/gm)) {
    bytes += Number(kib) * 1024;
  }
  return bytes || (memoryUsage()?.rss ?? 0);
}

/** In version 1 of control groups, a limit above this means that there is none. */
const LIMIT_BYTES_MAX = 2 ** 60;

/**
 * The memory that the control groups of this process let it have, in bytes: the least limit on the
 * way from its own group to the root, under either version of the interface; infinite without one.
 */
export function cgroupLimitBytes(root = "/"): number {
  const names = ["memory.max", "memory.limit_in_bytes"];
  const limits = cgroupFolders("memory", root)
    .flatMap((folder) => names.map((name) => `${folder}/${name}`))
    // This runs each second, and the error for a missing file costs more than all the rest.
    .filter((file) => existsSync(file))
    .map((file) => Number.parseInt(polledKernelText(file), 10));
  return Math.min(...limits.filter((bytes) => bytes < LIMIT_BYTES_MAX));
}
