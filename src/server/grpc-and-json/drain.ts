/** What the servers of HTTP/1 and HTTP/2 share when they stop. */
import { sleep } from "../../common/timers/index.ts";

/** How long a stopping server waits for the requests that are under way. */
export const DRAIN_MS = 500;
const POLL_MS = 5;

/**
 * Called if requests are left after the grace period, as the last chance to answer them. Their
 * connections stay open until it resolves.
 */
export type OnOverdue = () => Promise<void>;

/** Waits while a condition holds, but at most `timeoutMs`. */
export async function waitWhile(holds: () => boolean, timeoutMs: number): Promise<void> {
  const endMs = performance.now() + timeoutMs;
  while (holds() && performance.now() < endMs) await sleep(POLL_MS);
}
