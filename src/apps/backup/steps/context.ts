import type { Logger } from "../../../common/observe/index.ts";
import type { RunWriter } from "../../../storage/archive/index.ts";
import type { Effect } from "./events.ts";
import { type Intervals, Status } from "./status.ts";

/** The run that a new one continues, and the last entry that it has shipped. */
export interface Parent {
  readonly run: RunWriter["run"];
  readonly index: number;
}

export interface Settings extends Intervals {
  readonly endpoints: readonly string[];
  readonly isOnce: boolean;
  /** The key that encrypts at the start. */
  readonly keyId: string | undefined;
  readonly logger: Logger;
  /** A run with the key that encrypts now. Without a parent, it begins a timeline. */
  readonly newWriter: (clusterId: bigint, parent?: Parent) => RunWriter;
}

export interface Clocks {
  /** Never jumps. All waits and ages are measured with it. */
  readonly nowMs: number;
  /** Since 1970. It may jump, and is only for the names of objects and for metrics. */
  readonly wallMs: number;
}

export interface Step {
  /** To begin in this order. */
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

  /** Whether this time has come. If not, there will be a step at that time. */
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
