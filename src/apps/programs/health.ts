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
  /** From the start of one run to the start of the next. */
  readonly intervalMs: number;
  /** How many such runs in a row make the program count as failed, and as healthy. */
  readonly failures: number;
  readonly passes: number;
  /** Runs the check once, and never rejects. Resolves without a value if the run has passed. */
  run(signal: AbortSignal): Promise<Unhealthy | undefined>;
}
