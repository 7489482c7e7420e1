/**
 * Timers for any duration. Node's own timers wait at most 2^31-1 ms, less than 25 days, and fire
 * after 1 ms if the time is longer. So all edge modules use these; `member` and `api` get them
 * through `TimePort`.
 */
export { after, every, sleep, type Timer } from "./timers.ts";
export { eachInSlices } from "./each-in-slices.ts";
export { isWork, runInSlices } from "./run-in-slices.ts";
export { threadCpuMs } from "./cpu-time.ts";
