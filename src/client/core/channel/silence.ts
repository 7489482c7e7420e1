import { every, type Timer } from "../../../common/timers/index.ts";

/** The time limit is divided into this many timer ticks. The probe is sent at the second tick. */
const STEPS = 5;
const PROBE_STEP = 2;

export interface SilencePorts {
  /** Whether calls wait for the server. */
  isWaiting(): boolean;
  /** Sends a request that any living server answers at once. */
  probe(): void;
  onDead(): void;
}

/**
 * Notices a server that is paused or cut off. Pings of HTTP/2 would take too long for that, because
 * servers disconnect a client that pings often. The time without an answer is counted in timer
 * ticks and not by the clock, so a pause of this process is not blamed on the server.
 */
export class SilenceDetector {
  readonly #timer: Timer;
  #steps = 0;

  constructor(limitMs: number, ports: SilencePorts) {
    this.#timer = every(limitMs / STEPS, () => {
      if (this.#steps < PROBE_STEP && !ports.isWaiting()) return;
      this.#steps++;
      if (this.#steps === PROBE_STEP) ports.probe();
      else if (this.#steps === STEPS) ports.onDead();
    }).unref();
  }

  /** Whether the answer to a probe is overdue. */
  get isSuspect(): boolean {
    return this.#steps > PROBE_STEP;
  }

  heard(): void {
    this.#steps = 0;
  }

  stop(): void {
    this.#timer.stop();
  }
}
