/**
 * One rule decides what the runs of a check say about a file:
 *
 *   A run counts for a file only if the run began after the file's reload.
 *
 * Each reload gives the file a new `Seen`, and a run tells its result only to those that existed at
 * its beginning. So one run serves all files, and the old process cannot vouch for a new file.
 */
import { after, every, type Timer } from "../../common/timers/index.ts";
import { CheckLoop, Streak } from "./check-loop.ts";
import type { ProgramFile } from "./file.ts";
import { type HealthCheck, type Seen, verdictOf } from "./health.ts";

/** How often the monitor reads the clock during a run. A hold needs its runs at least as often. */
const TICK_MS = 1_000;
/** So long between two readings means that the agent or its machine stood still, and saw nothing. */
const SILENCE_MS = 5_000;

/** Runs one check for all files that it judges, and for their holds. */
export class Monitor {
  readonly files: ProgramFile[] = [];
  readonly loop = new CheckLoop();
  /** Resolves when the signal has aborted, and the last run has ended. */
  readonly ended: Promise<void>;
  readonly #check: HealthCheck | undefined;
  readonly #onVerdicts: (files: readonly ProgramFile[]) => void;
  readonly #signal: AbortSignal;
  /** Aborting it ends the run in progress, whose result is then ignored. */
  #running = new AbortController();
  #deadline: Timer | undefined;
  #tickedAt = -Infinity;

  /**
   * Without a check, it only paces the holds. `onVerdicts` gets the files whose verdict a run or
   * the time has changed.
   */
  constructor(
    check: HealthCheck | undefined,
    signal: AbortSignal,
    onVerdicts: (files: readonly ProgramFile[]) => void,
  ) {
    this.#check = check;
    this.#signal = signal;
    this.#onVerdicts = onVerdicts;
    const dueAt = (): number => Math.min(...this.files.map(runDueAt));
    this.ended = this.loop.run(dueAt, () => this.#runOnce(), signal);
    signal.addEventListener("abort", () => this.stop(this.files));
  }

  /** Gives each file that is stopped its time to pass. The other files keep their verdicts. */
  start(): void {
    if (this.#check === undefined || this.#signal.aborted) return;
    const verdict = { kind: "starting", dueAt: performance.now() + this.#check.withinMs } as const;
    for (const file of this.files)
      file.seen ??= { streak: new Streak(this.#check), mayRestartUntil: -Infinity, verdict };
    this.loop.wake();
    this.#planDeadline();
  }

  /** Forgets what the check has shown about these files. Files of other monitors are ignored. */
  stop(files: readonly ProgramFile[]): void {
    for (const file of files) if (file.check === this.#check) file.seen = undefined;
    this.#planDeadline();
    if (this.#allSeen().length > 0) return;
    // A run that waits for the old process would use up the time of the new one.
    this.#running.abort();
    this.#running = new AbortController();
  }

  /**
   * A reload changes no verdict of the program's other files by itself. But if the check fails
   * during the reload, or for `withinMs` after it, those files are `starting` and have not failed.
   */
  allowRestart(): Disposable {
    for (const seen of this.#allSeen()) seen.mayRestartUntil = Infinity;
    return {
      [Symbol.dispose]: () => {
        for (const seen of this.#allSeen())
          seen.mayRestartUntil = performance.now() + this.#check!.withinMs;
        this.#judge();
      },
    };
  }

  async #runOnce(): Promise<void> {
    const { signal } = this.#running;
    const now = performance.now();
    const served = this.#allSeen();
    // The runs for a hold are so frequent that they would make a short outage a failure.
    const isRegular = served.some(({ streak }) => streak.dueAt <= now);
    const counted = served.filter(({ streak }) => isRegular && streak.beginRun(now));
    const holds = this.files.map(({ hold }) => hold.beginRun());
    this.#tick();
    const ticks = every(TICK_MS, () => this.#tick());
    const cause = await this.#check?.run(signal);
    ticks.stop();
    // After a standstill, an answer that has waited can arrive before the run's timeout fires.
    this.#tick();
    if (signal.aborted) return;
    for (const seen of served) seen.cause = cause ?? seen.cause;
    for (const { streak } of counted) streak.count({ hasPassed: cause === undefined });
    for (const endRun of holds) endRun(cause);
    this.#judge();
  }

  /** Begins the holds again after a standstill. */
  #tick(): void {
    const now = performance.now();
    if (now - this.#tickedAt > SILENCE_MS) for (const { hold } of this.files) hold.interrupt();
    this.#tickedAt = now;
  }

  #judge(): void {
    const now = performance.now();
    const changed: ProgramFile[] = [];
    for (const file of this.files) {
      if (file.seen === undefined) continue;
      const verdict = verdictOf(file.seen, this.#check!, now);
      if (verdict.kind !== file.seen.verdict.kind) changed.push(file);
      file.seen.verdict = verdict;
    }
    this.#planDeadline();
    if (changed.length > 0) this.#onVerdicts(changed);
  }

  #planDeadline(): void {
    this.#deadline?.stop();
    const limits = this.#allSeen().flatMap(({ verdict }) =>
      verdict.kind === "starting" ? (verdict.dueAt ?? []) : [],
    );
    if (limits.length === 0) return;
    this.#deadline = after(Math.min(...limits) - performance.now(), () => this.#judge());
  }

  #allSeen(): Seen[] {
    return this.files.flatMap(({ seen }) => seen ?? []);
  }
}

const runDueAt = ({ seen, hold }: ProgramFile): number =>
  Math.min(seen?.streak.dueAt ?? Infinity, hold.runDueAt);
