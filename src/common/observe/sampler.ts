/**
 * As in etcd (zap's sampler): of the lines with the same level and message in one second, the first
 * hundred are written, then each hundredth.
 */
const FIRST = 100;
const THEREAFTER = 100;
const TICK_MS = 1_000;

/** The most distinct messages that are counted in a second. Beyond that, counting starts again. */
const COUNTERS_MAX = 4_096;

/** Limits how often a repeated line is written. */
export class Sampler {
  readonly #counts = new Map<string, number>();
  #tickEnd = 0;

  /** Whether to write this line. */
  admits(level: string, message: string, nowMs = performance.now()): boolean {
    if (nowMs >= this.#tickEnd || this.#counts.size >= COUNTERS_MAX) {
      this.#counts.clear();
      this.#tickEnd = nowMs + TICK_MS;
    }
    const key = `${level} ${message}`;
    const count = (this.#counts.get(key) ?? 0) + 1;
    this.#counts.set(key, count);
    return count <= FIRST || (count - FIRST) % THEREAFTER === 0;
  }
}
