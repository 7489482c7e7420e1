export interface BackoffPolicy {
  readonly firstMs: number;
  /** Without it, the pause has no limit. */
  readonly maxMs?: number;
}

/** Exponential backoff: the pause after `earlier` pauses in a row. Each is twice the one before. */
export function backoffMs({ firstMs, maxMs = Infinity }: BackoffPolicy, earlier: number): number {
  return Math.min(firstMs * 2 ** earlier, maxMs);
}
