/** The system's monotonic clock. Unlike `performance.now()`, it is the same in all processes. */
export function sharedNowMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}
