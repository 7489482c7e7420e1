import { formatDuration } from "../../../common/base/index.ts";
import { after } from "../../../common/timers/index.ts";
import { StoredReason } from "../../../client/directory/index.ts";
import { CheckLoop, type Pace, Streak } from "../../programs/index.ts";

/**
 * Tries a service once. Rejects with the reason of a failure, which is stored and logged. Ends
 * soon after the signal aborts.
 */
export type Probe = (signal: AbortSignal) => Promise<void>;

export interface Schedule extends Pace {
  readonly timeoutMs: number;
}

export interface Verdict {
  readonly health: "passing" | "failing";
  /** Empty while the instance passes. */
  readonly reason: string;
}

export const PASSING: Verdict = { health: "passing", reason: "" };

/** Runs a probe again and again, and turns its results into the health of an instance. */
export class Check {
  /** Undefined until `resume` or the runs have decided it. */
  verdict: Verdict | undefined;
  /** The numbers of runs, by their result. */
  readonly runs = { passing: 0, failing: 0 };
  readonly #schedule: Schedule;
  readonly #onVerdict: (verdict: Verdict) => void;
  readonly #streak: Streak;
  #lastResult: Verdict | undefined;
  #isNew = false;
  /** Defined while the verdict is "failing". */
  #reason: StoredReason | undefined;

  /** `onVerdict` is called when the health changes, and when `StoredReason` takes a new reason. */
  constructor(schedule: Schedule, onVerdict: (verdict: Verdict) => void) {
    this.#schedule = schedule;
    this.#streak = new Streak(schedule);
    this.#onVerdict = onVerdict;
  }

  /**
   * Continues from the verdict that an earlier check of the instance has stored, so that a restart
   * changes nothing. Without an earlier verdict the instance is new, and a single run decides. Does
   * nothing if the check has a verdict already.
   */
  resume(earlier: Verdict | undefined): void {
    if (this.verdict !== undefined) return;
    this.#isNew = earlier === undefined;
    const verdict = earlier ?? this.#lastResult;
    if (verdict !== undefined) this.#decide(verdict, performance.now());
  }

  /** Resolves when the signal has aborted, and the last run has ended. */
  run(probe: Probe, signal: AbortSignal): Promise<void> {
    const runOnce = async (): Promise<void> => {
      this.#streak.beginRun(performance.now());
      const result = await attempt(probe, this.#schedule.timeoutMs, signal);
      if (!signal.aborted) this.record(result);
    };
    return new CheckLoop().run(() => this.#streak.dueAt, runOnce, signal);
  }

  /**
   * Counts the result of one run, and changes the verdict if enough runs in a row agree. The first
   * result of a new instance decides alone.
   */
  record(result: Verdict, nowMs: number = performance.now()): void {
    const { health } = result;
    this.#lastResult = result;
    this.#streak.count({ hasPassed: health === "passing" });
    this.runs[health]++;
    if (health === this.verdict?.health) {
      const reason = this.#reason?.update(result.reason, nowMs) ?? "";
      if (reason !== this.verdict.reason) this.#report({ health, reason });
      return;
    }
    if (this.#streak.isDecisive || (this.#isNew && this.verdict === undefined))
      this.#decide(result, nowMs);
  }

  #decide(verdict: Verdict, nowMs: number): void {
    const { health, reason } = verdict;
    this.#reason = health === "failing" ? new StoredReason(reason, nowMs) : undefined;
    this.#report(verdict);
  }

  #report(verdict: Verdict): void {
    this.verdict = verdict;
    this.#onVerdict(verdict);
  }
}

/** Runs a probe once. Never rejects. */
export async function attempt(
  probe: Probe,
  timeoutMs: number,
  stop: AbortSignal,
): Promise<Verdict> {
  const end = new AbortController();
  const abort = (): void => end.abort();
  const timer = after(timeoutMs, abort);
  stop.addEventListener("abort", abort);
  try {
    await probe(end.signal);
    return PASSING;
  } catch (error) {
    const late = `timed out after ${formatDuration(timeoutMs)}`;
    return { health: "failing", reason: end.signal.aborted ? late : (error as Error).message };
  } finally {
    timer.stop();
    stop.removeEventListener("abort", abort);
  }
}
