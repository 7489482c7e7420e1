import { setTimeout as sleep } from "node:timers/promises";

/** Repeats a call for a time, at least once. Returns the milliseconds that each call took. */
export async function repeat(
  call: () => Promise<unknown>,
  { forMs, pauseMs = 0 }: { readonly forMs: number; readonly pauseMs?: number },
): Promise<number[]> {
  const latenciesMs: number[] = [];
  const end = performance.now() + forMs;
  do {
    const begun = performance.now();
    await call();
    latenciesMs.push(performance.now() - begun);
    if (pauseMs > 0) await sleep(pauseMs);
  } while (performance.now() < end);
  return latenciesMs;
}
