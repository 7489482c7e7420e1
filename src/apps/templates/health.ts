import { formatDuration } from "../../common/base/index.ts";
import { after, sleep, type Timer } from "../../common/timers/index.ts";
import type { HealthCheck, Unhealthy } from "../programs/index.ts";

export type { HealthCheck, Unhealthy };

export type HealthState =
  { readonly kind: "waiting" | "passing" } | ({ readonly kind: "failed" } & Unhealthy);

interface Listeners {
  /** Not called for the return to `waiting` that `stop` causes. */
  onChange(state: HealthState): void;
  onFailedRun(cause: Unhealthy): void;
}

/** Whether a program is healthy with the files that it has now. It is `waiting` until `start`. */
export class Health {
  state: HealthState = { kind: "waiting" };
  /** Whether a run has failed since `start`. */
  hasFailedRun = false;
  readonly #check: HealthCheck;
  readonly #listeners: Listeners;
  #running: AbortController | undefined;
  /** Ends the state `waiting` with a failure. */
  #deadline: Timer | undefined;
  /** The cause of the last run that has failed. A check that flaps has no other. */
  #cause: Unhealthy | undefined;
  /** Until then the program may be down because of another file's reload, by `performance.now()`. */
  #mayRestartUntil = -Infinity;
  #ended: Promise<unknown> = Promise.resolve();

  constructor(check: HealthCheck, listeners: Listeners) {
    this.#check = check;
    this.#listeners = listeners;
  }

  /** Begins the wait, unless it has begun since the last `stop`. */
  start(): void {
    if (this.#running !== undefined) return;
    this.#running = new AbortController();
    this.hasFailedRun = false;
    this.#cause = undefined;
    this.#mayRestartUntil = -Infinity;
    this.#limitWait();
    const runs = this.#run(this.#running.signal);
    this.#ended = this.#ended.then(() => runs);
  }

  /** Forgets all results, and ends a run in progress, since the old process may answer it. */
  stop(): void {
    this.#running?.abort();
    this.#running = undefined;
    this.#deadline?.stop();
    this.#deadline = undefined;
    this.state = { kind: "waiting" };
  }

  /**
   * A reload for another file changes nothing by itself. But if the check fails during it, or for
   * `withinMs` after it, the program is waited for again, and has not failed yet.
   */
  noteReloading(): void {
    this.#mayRestartUntil = Infinity;
  }

  noteReloaded(): void {
    this.#mayRestartUntil = performance.now() + this.#check.withinMs;
    if (this.#running !== undefined && this.state.kind === "waiting") this.#limitWait();
  }

  /** Runs the check once, and resolves with whether it has passed. This does not change `state`. */
  async runOnce(signal: AbortSignal): Promise<boolean> {
    const cause = await this.#check.run(signal);
    if (cause === undefined || signal.aborted) return !signal.aborted;
    this.hasFailedRun = true;
    this.#cause = cause;
    this.#listeners.onFailedRun(cause);
    return false;
  }

  async close(): Promise<void> {
    this.stop();
    await this.#ended;
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { intervalMs, passes, failures } = this.#check;
    let streak = { hasPassed: false, length: 0 };
    // The first pause is shortened at random, so that an agent's checks do not all run at once.
    let pauseMs = intervalMs * (1 - Math.random() / 2);
    while (!signal.aborted) {
      const pause = sleep(pauseMs, signal);
      const hasPassed = await this.runOnce(signal);
      if (signal.aborted) return;
      streak = { hasPassed, length: hasPassed === streak.hasPassed ? streak.length + 1 : 1 };
      if (hasPassed && streak.length >= passes) this.#pass();
      if (!hasPassed && streak.length >= failures) this.#fail();
      await pause;
      pauseMs = intervalMs;
    }
  }

  #pass(): void {
    this.#deadline?.stop();
    this.#deadline = undefined;
    if (this.state.kind !== "passing") this.#set({ kind: "passing" });
  }

  #fail(): void {
    if (this.state.kind !== "passing") return;
    if (performance.now() > this.#mayRestartUntil)
      return this.#set(failed("no longer passes", this.#cause));
    if (this.#mayRestartUntil !== Infinity) this.#limitWait();
    this.#set({ kind: "waiting" });
  }

  /** A limit that is set stays, so that steady reloads cannot hide a dead program. */
  #limitWait(): void {
    const { withinMs } = this.#check;
    const late = `has not passed within ${formatDuration(withinMs)}`;
    this.#deadline ??= after(withinMs, () => this.#set(failed(late, this.#cause)));
  }

  #set(state: HealthState): void {
    this.state = state;
    this.#listeners.onChange(state);
  }
}

function failed(what: string, cause: Unhealthy | undefined): HealthState {
  const withCause = (text: string | undefined): string =>
    text ? `healthy: ${what}: ${text}` : `healthy: ${what}`;
  return { kind: "failed", summary: withCause(cause?.summary), details: withCause(cause?.details) };
}
