import { LEVELS, MemoryGauge } from "./memory.ts";

/** The limit of a test server that has no `--memory-limit-bytes`. No test fills it by accident. */
const LIMIT_BYTES = 1e10;
/** The gauge's clock gains this much at each look, so that no measurement is reused. */
const STEP_MS = 100;

/** The real gauge, of a process that holds as much memory as the test says. */
export class ScriptedMemory {
  readonly gauge: MemoryGauge;
  #heldBytes = 0;

  constructor({ memoryLimitBytes }: { readonly memoryLimitBytes: number }) {
    const limitBytes = memoryLimitBytes || LIMIT_BYTES;
    let nowMs = 0;
    this.gauge = new MemoryGauge({
      limitBytes,
      hardLimitBytes: () => limitBytes,
      heldBytes: () => this.#heldBytes,
      now: () => (nowMs += STEP_MS),
      sleep: async () => {},
    });
  }

  /** Makes the process hold this share of its limit. */
  fill(share: number): void {
    this.#heldBytes = share * this.gauge.limitBytes;
  }

  /** Makes the process hold so much that light requests have only this many bytes left. */
  leave(bytes: number): void {
    this.#heldBytes = LEVELS.full * this.gauge.limitBytes - bytes;
  }
}
