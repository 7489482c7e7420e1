import type { Logger } from "../../../common/observe/index.ts";
import type { RunWriter } from "../../../storage/archive/index.ts";
import type { Effect } from "./events.ts";
import { type Intervals, Status } from "./status.ts";

/**
 * The run that a new run continues, and the index of the last entry that the old run has stored.
 */
export interface Parent {
  readonly run: RunWriter["run"];
  readonly index: number;
}

export interface Settings extends Intervals {
  readonly endpoints: readonly string[];
  readonly isOnce: boolean;
  /** The id of the encryption key at the start. Undefined if the backup is not encrypted. */
  readonly keyId: string | undefined;
  readonly logger: Logger;
  /** Starts a run with the current encryption key. A run without a parent begins a new timeline. */
  readonly newWriter: (clusterId: bigint, parent?: Parent) => RunWriter;
}

export interface Clocks {
  /** A monotonic clock. All waits and ages are measured with it. */
  readonly nowMs: number;
  /**
   * The wall clock, since 1970. It may jump, so it is used only for metrics, and for the times in
   * the names of objects.
   */
  readonly wallMs: number;
}

export interface Step {
  /** The caller starts these effects in this order. */
  readonly effects: readonly Effect[];
  /** The `nowMs` at which a `tick` is due, unless another event comes first. May be Infinity. */
  readonly wakeMs: number;
}

/** What the parts of a backup share, and where they collect the output of a step. */
export class Context {
  readonly settings: Settings;
  readonly logger: Logger;
  readonly status: Status;
  keyId: string | undefined;
  clocks: Clocks;
  #effects: Effect[] = [];
  #wakeMs = Infinity;

  constructor(settings: Settings, clocks: Clocks) {
    this.settings = settings;
    this.logger = settings.logger;
    this.status = new Status(settings, clocks.nowMs);
    this.keyId = settings.keyId;
    this.clocks = clocks;
  }

  get nowMs(): number {
    return this.clocks.nowMs;
  }

  emit(effect: Effect): void {
    this.#effects.push(effect);
  }

  /** Whether `dueMs` has come. If not, this also schedules a step for that time. */
  hasReached(dueMs: number): boolean {
    if (dueMs > this.nowMs) this.#wakeMs = Math.min(this.#wakeMs, dueMs);
    return dueMs <= this.nowMs;
  }

  takeStep(): Step {
    const step = { effects: this.#effects, wakeMs: this.#wakeMs };
    [this.#effects, this.#wakeMs] = [[], Infinity];
    return step;
  }
}
