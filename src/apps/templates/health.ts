import { formatDuration } from "../../common/base/index.ts";
import { after } from "../../common/timers/index.ts";

/** Why a check fails. */
export interface Unhealthy {
  /** For reports. It has no output of a command, and no part of a response but its status. */
  readonly summary: string;
  /** For the log. */
  readonly details: string;
}

/** A check of the program that reads a file. */
export interface HealthCheck {
  /** How long after a change the check may take to pass. */
  readonly withinMs: number;
  /**
   * Runs the check at once, and then repeatedly until the signal aborts. Resolves when the last run
   * has ended. Calls `onVerdict` when enough of these runs in a row agree; without a value if they
   * pass. Calls `onFailedRun` after each run that fails, since a check that flaps has no verdict.
   */
  run(
    signal: AbortSignal,
    onVerdict: (failure?: Unhealthy) => void,
    onFailedRun: (failure: Unhealthy) => void,
  ): Promise<void>;
}

export type HealthState =
  | { readonly kind: "waiting" | "passing" }
  | ({ readonly kind: "failed" } & Unhealthy);

/** Whether a program is healthy with the files that it has now. It is `waiting` until `start`. */
export class Health {
  state: HealthState = { kind: "waiting" };
  readonly #check: HealthCheck;
  readonly #onChange: (state: HealthState) => void;
  #running: AbortController | undefined;
  #ended: Promise<unknown> = Promise.resolve();

  /** `onChange` is not called for the return to `waiting`, which only `stop` causes. */
  constructor(check: HealthCheck, onChange: (state: HealthState) => void) {
    [this.#check, this.#onChange] = [check, onChange];
  }

  /** Begins the wait, unless it has begun since the last `stop`. */
  start(): void {
    if (this.#running !== undefined) return;
    const { signal } = (this.#running = new AbortController());
    const late = `has not passed within ${formatDuration(this.#check.withinMs)}`;
    let [last, hasPassed]: [Unhealthy | undefined, boolean] = [undefined, false];
    const timer = after(this.#check.withinMs, () => this.#set(failed(late, last)));
    signal.addEventListener("abort", () => timer.stop());
    const onVerdict = (failure?: Unhealthy): void => {
      if (signal.aborted) return;
      last = failure;
      if (failure === undefined) {
        hasPassed = true;
        timer.stop();
        this.#set({ kind: "passing" });
      } else if (hasPassed) this.#set(failed("no longer passes", failure));
      else if (this.state.kind === "failed") this.#set(failed(late, failure));
    };
    const runs = this.#check.run(signal, onVerdict, (failure) => (last = failure));
    this.#ended = this.#ended.then(() => runs);
  }

  /** Forgets all results, and ends a run in progress, since the old process may answer it. */
  stop(): void {
    this.#running?.abort();
    this.#running = undefined;
    this.state = { kind: "waiting" };
  }

  async close(): Promise<void> {
    this.stop();
    await this.#ended;
  }

  #set(state: HealthState): void {
    this.state = state;
    this.#onChange(state);
  }
}

function failed(what: string, cause: Unhealthy | undefined): HealthState {
  const withCause = (text: string | undefined): string =>
    text ? `healthy: ${what}: ${text}` : `healthy: ${what}`;
  return { kind: "failed", summary: withCause(cause?.summary), details: withCause(cause?.details) };
}
