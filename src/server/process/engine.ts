import { flushCompileCache } from "node:module";
import { setFlagsFromString } from "node:v8";
import { Script } from "node:vm";
import { spareMemory } from "../../common/base/index.ts";
import { after, every } from "../../common/timers/index.ts";

/** The compiled code is kept for the next start when this one has settled: a stop may be a kill. */
const COMPILE_CACHE_MS = 2000;

/**
 * V8's other thread frees what compiling took when it has compiled all that waits. In a new member
 * that is busy at once 20 MB gather until then, and much of that never goes back to the system.
 */
const FREEING = {
  atOnce: "--no-maglev-destroy-on-background",
  late: "--maglev-destroy-on-background",
};

/**
 * V8 collects the whole heap whenever new buffers amount to a part of it, and the heap is small:
 * with values of some KiB that takes a third of the CPU time. With V8's own largest factor, buffers
 * of 64 MiB gather first.
 */
const GROWTH = { ample: "--heap-growing-percent=300", usual: "--heap-growing-percent=0" };

/**
 * For a process on every machine, whose memory counts more than its highest rate. V8 collects the
 * young generation when a tenth is used, so the rest is never touched. And Maglev stays the last
 * compiler, where Node has it: TurboFan's own code is 5 MiB.
 */
const HAS_MAGLEV = Boolean(Reflect.get(process.config.variables, "v8_enable_maglev"));
const SIZE = {
  lean: `--minor-gc-task-trigger=10 ${HAS_MAGLEV ? "--no-turbofan" : "--turbofan"}`,
  usual: "--minor-gc-task-trigger=80 --turbofan",
};

/** New buffers of this size together make V8 collect garbage. */
const OUTSIDE_BYTES = 65 * 1024 * 1024;

/** How often V8 is shown that the process is at rest, see `showRest`. */
const REST_MS = 4000;

/**
 * Sets V8 up for a long life, once the program is loaded: V8 takes compiled code from a file only
 * under the settings that it was written under, and these must be the usual ones.
 */
export function settleEngine({ isMemoryAmple = false, isLean = false } = {}): void {
  const growth = isMemoryAmple ? GROWTH.ample : GROWTH.usual;
  const own = `${FREEING.atOnce} ${growth} ${isLean ? SIZE.lean : SIZE.usual}`;
  const usual = `${FREEING.late} ${GROWTH.usual} ${SIZE.usual}`;
  setFlagsFromString(own);
  // V8 reads the new trigger only after a collection.
  if (isLean) collectGarbage();
  after(COMPILE_CACHE_MS, () => {
    setFlagsFromString(usual);
    flushCompileCache();
    setFlagsFromString(own);
  }).unref();
  // Node writes then, too, what it has not written before.
  process.on("exit", () => setFlagsFromString(usual));
  every(REST_MS, showRest).unref();
  every(REST_MS, () => spareMemory.dropIfUnused()).unref();
}

/**
 * An idle process gives free memory back only after V8 has seen each of its heaps allocate slowly.
 * A heap that never allocates does not count as slow, and the one of Node's own objects never does
 * while the server is idle. So one small object is made there now and then. Without it an empty
 * member grows by 4 MB within a minute.
 */
function showRest(): void {
  void new Script("0");
}

/**
 * Makes V8 collect garbage in small steps between the requests. V8 has no call for that, but it
 * begins by itself when large buffers were made. This buffer costs no memory: nothing writes to it.
 */
export function collectGarbage(): void {
  void new ArrayBuffer(OUTSIDE_BYTES);
}
