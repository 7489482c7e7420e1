/** The verdict on a program with one of its files. It is pure: `monitor.ts` runs the check. */
import { formatDuration } from "../../common/base/index.ts";
import type { Pace, Streak } from "./check-loop.ts";

/** Why a check fails. */
export interface Unhealthy {
  /** For reports. It has no output of a command, and no part of a response but its status. */
  readonly summary: string;
  /** For the log. */
  readonly details: string;
}

/** A check of the program that reads a file. */
export interface HealthCheck extends Pace {
  /** How long after a change the check may take to pass. */
  readonly withinMs: number;
  /** Runs the check once, and never rejects. Resolves without a value if the run has passed. */
  run(signal: AbortSignal): Promise<Unhealthy | undefined>;
}

export type Verdict =
  /** The check has to pass by `dueAt`. That time is unknown until a running reload has ended. */
  | { readonly kind: "starting"; readonly dueAt: number | undefined }
  /** Enough runs in a row have passed. */
  | { readonly kind: "passing" }
  /** The check has not passed in time, or no longer passes. Passes can still end this state. */
  | ({ readonly kind: "failed" } & Unhealthy);

/** What is known of a program since its reload for one file. Times are by `performance.now()`. */
export interface Seen {
  /** Of the regular runs. */
  readonly streak: Streak;
  /** The cause of the last failed run, if there was one. A check that flaps has no other cause. */
  cause?: Unhealthy | undefined;
  /** Until then a reload for another file may take the program down. Infinity while one runs. */
  mayRestartUntil: number;
  /** The last verdict. */
  verdict: Verdict;
}

/** The next verdict. It has the kind of the last one, unless a run or the time has decided. */
export function verdictOf(seen: Readonly<Seen>, check: HealthCheck, now: number): Verdict {
  const { streak, cause, mayRestartUntil, verdict } = seen;
  const isReloading = mayRestartUntil === Infinity;
  if (streak.isDecisive && streak.hasPassed) return { kind: "passing" };
  switch (verdict.kind) {
    case "starting": {
      // A limit that is set stays, so that steady reloads cannot hide a dead program.
      const dueAt = verdict.dueAt ?? (isReloading ? undefined : mayRestartUntil);
      if (dueAt === undefined || now < dueAt) return { kind: "starting", dueAt };
      return failed(`has not passed within ${formatDuration(check.withinMs)}`, cause);
    }
    case "passing":
      if (!streak.isDecisive) return verdict;
      if (now > mayRestartUntil) return failed("no longer passes", cause);
      return { kind: "starting", dueAt: isReloading ? undefined : now + check.withinMs };
    case "failed":
      return verdict;
  }
}

function failed(what: string, cause: Unhealthy | undefined): Verdict {
  const withCause = (text: string | undefined): string =>
    text ? `healthy: ${what}: ${text}` : `healthy: ${what}`;
  return { kind: "failed", summary: withCause(cause?.summary), details: withCause(cause?.details) };
}
