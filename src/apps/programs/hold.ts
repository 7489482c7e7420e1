/** The machine's side of a deployment's verdict: the evidence that staged files work. */
import { isDeepStrictEqual } from "node:util";
import type { Demand, Evidence } from "../../client/rollouts/index.ts";
import type { Unhealthy } from "./health.ts";

/** The pause between two runs. A program that crashes and returns is down for longer. */
const PAUSE_MS = 250;
/** The pause once the hold has passed, since a trial can last for days. */
const HELD_PAUSE_MS = 1_000;

export interface HoldOptions {
  /** Resolves with whether the files have the bytes that the agent has written. Never rejects. */
  isIntact(): Promise<boolean>;
  /** Called when the evidence changes, except within `follow`. */
  onChange(): void;
  /** Called when a failed run ends a hold that had begun. */
  onBreak(cause: Unhealthy): void;
  /** Called when `runDueAt` has become earlier. */
  onRunDue(): void;
}

/**
 * Measures for how long one staged file has been in effect without a failed run of the check. All
 * times are by `performance.now()`.
 */
export class Hold {
  readonly #options: HoldOptions;
  /** Each new demand gets a new object, by which a run knows whether it began after the demand. */
  #followed: { readonly demand: Demand; hasRun: boolean } | undefined;
  /** Undefined until the demanded time has passed, and again after any break. */
  #evidence: Evidence | undefined;
  /** The end of the first run after the last break. */
  #since: number | undefined;
  #lastRunEndedAt = -Infinity;
  #isReading = false;

  constructor(options: HoldOptions) {
    this.#options = options;
  }

  /** When the hold needs the next run of the check. */
  get runDueAt(): number {
    if (this.#followed === undefined) return Infinity;
    if (!this.#followed.hasRun) return -Infinity;
    return this.#lastRunEndedAt + (this.#evidence === undefined ? PAUSE_MS : HELD_PAUSE_MS);
  }

  /** The evidence so far, if it is about the stage of this demand. */
  evidenceFor(demand: Demand | undefined): Evidence | undefined {
    return this.#hasStageOf(demand) ? this.#evidence : undefined;
  }

  /**
   * Takes the demand whose staged file is in effect, or undefined while there is none. The time
   * counts on only as long as the stage stays the same.
   */
  follow(demand: Demand | undefined): void {
    if (isDeepStrictEqual(demand, this.#followed?.demand)) return;
    if (!this.#hasStageOf(demand)) {
      this.#since = undefined;
      this.#evidence = undefined;
    }
    this.#followed = demand && { demand, hasRun: false };
    if (demand !== undefined) this.#options.onRunDue();
  }

  /**
   * Call this when a run of the check begins, and the returned function with the run's result. So
   * an `ask` is answered only by a run, and a look at the disk, that began after the `ask` came.
   */
  beginRun(): (cause: Unhealthy | undefined) => void {
    const followed = this.#followed;
    return (cause) => {
      this.#lastRunEndedAt = performance.now();
      if (followed !== undefined) followed.hasRun = true;
      if (cause !== undefined) {
        if (this.#since !== undefined) this.#options.onBreak(cause);
        this.interrupt();
      } else if (followed !== undefined && followed === this.#followed) {
        // The check does not wait for the disk, which may hang.
        void this.#prove(followed.demand);
      }
    };
  }

  /** Begins the hold again. */
  interrupt(): void {
    this.#since = undefined;
    this.#show(undefined);
  }

  #hasStageOf(demand: Demand | undefined): boolean {
    return demand?.assignment.stage === this.#followed?.demand.assignment.stage;
  }

  async #prove({ holdMs, ask }: Demand): Promise<void> {
    this.#since ??= performance.now();
    const since = this.#since;
    if (performance.now() - since < holdMs) return this.#show(undefined);
    const evidence = ask === undefined ? { heldMs: holdMs } : { heldMs: holdMs, answer: ask };
    if (this.#isReading || isDeepStrictEqual(evidence, this.#evidence)) return;
    this.#isReading = true;
    const isIntact = await this.#options.isIntact();
    this.#isReading = false;
    if (this.#since !== since) return;
    if (isIntact) this.#show(evidence);
    else this.interrupt();
  }

  #show(evidence: Evidence | undefined): void {
    if (evidence === this.#evidence) return;
    this.#evidence = evidence;
    this.#options.onChange();
  }
}
