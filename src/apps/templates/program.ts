import { isDeepStrictEqual } from "node:util";
import type { Assignment } from "../../client/rollouts/index.ts";
import type { Logger } from "../../common/observe/index.ts";
import { sleep } from "../../common/timers/index.ts";
import type { Drain } from "../programs/index.ts";
import type { Batch } from "./batch.ts";
import { blame, CommandTimeout, type Located, type TargetError, TIMEOUT_MS } from "./group.ts";
import { Health, type HealthCheck, type HealthState, type Unhealthy } from "./health.ts";
import type { Sources } from "./inputs.ts";
import type { LoadedTemplate } from "./options.ts";

/** Twice the default time for which a client may keep an answer of DNS. */
const DRAIN_DELAY_MS = 2_000;

export interface ProgramOptions {
  readonly from: Pick<Sources, "drains">;
  readonly logger: Logger;
  readonly signal: AbortSignal;
  /** Called when the state of a health check, or a `refusalOf`, has changed. */
  onHealth(): void;
  /** Called for each entry that is judged by the check whose run has failed. */
  onFailedRun(loaded: LoadedTemplate, cause: Unhealthy): void;
  /** Called when a `reload` that has timed out needs another call of `reload`. */
  onReloadDue(): void;
}

/** The program that reads the files of a batch: its `reload`, its drains and its health. */
export class Program {
  /** How often `reload` has succeeded. */
  reloads = 0;
  /** Why the last `reload` has not succeeded. */
  failure: TargetError | undefined;
  readonly #batch: Batch;
  readonly #options: ProgramOptions;
  readonly #healths = new Map<LoadedTemplate, Health>();
  readonly #drains = new Map<LoadedTemplate, Drain>();
  /** The entries that have waited for their `drain-delay`, and whose check has not passed since. */
  readonly #drained = new Set<LoadedTemplate>();
  /** The entries whose last verdict was a failure. A new file does not change that. */
  readonly #failed = new Set<LoadedTemplate>();
  /** What a stage asked of each entry when its file was last made. */
  readonly #assignments = new Map<LoadedTemplate, Assignment | undefined>();
  /** Whether the last change of an entry with `drain` came from a new batch of a stage. */
  #isPaced = false;
  /** The entries whose reload waits for this machine's turn. */
  #awaitingTurn: readonly LoadedTemplate[] = [];
  /** When a drained program has had its `within` since its first reload, by `performance.now()`. */
  #verdictDueAt: number | undefined;
  /** The longest time that an entry permits from its turn to its verdict. */
  #restartMs = 0;
  /** A `reload` that has timed out. It is not repeated unless the program fails or a file changes. */
  #overdue: CommandTimeout | undefined;

  /** An entry that reports, and has no check of its own, uses the first one of the batch. */
  constructor(batch: Batch, members: readonly LoadedTemplate[], options: ProgramOptions) {
    this.#batch = batch;
    this.#options = options;
    const first = members.find(({ healthy }) => healthy)?.healthy;
    const checkOf = ({ healthy, options: { report } }: LoadedTemplate): HealthCheck | undefined =>
      healthy ?? (report ? first : undefined);
    // One command restarts them all. And no machine may hold one turn while it waits for another.
    const services = [...new Set(members.flatMap(({ options }) => options.drain ?? []))];
    for (const loaded of members) {
      const check = checkOf(loaded);
      if (check === undefined) continue;
      const judged = members.filter((other) => checkOf(other) === check);
      const health = new Health(check, {
        onChange: (state) => this.#noteHealth(loaded, state),
        onFailedRun: (cause) => judged.forEach((one) => options.onFailedRun(one, cause)),
      });
      this.#healths.set(loaded, health);
      const { drain = [], timeoutMs = TIMEOUT_MS.reload } = loaded.options;
      const { from, signal, onHealth: onRefusal } = options;
      const limitMs = delayOf(loaded) + timeoutMs + check.withinMs;
      this.#restartMs = Math.max(this.#restartMs, limitMs);
      if (drain.length > 0 && from.drains)
        this.#drains.set(loaded, from.drains.open({ services, limitMs, signal, onRefusal }));
    }
  }

  healthOf(loaded: LoadedTemplate): Health | undefined {
    return this.#healths.get(loaded);
  }

  refusalOf(loaded: LoadedTemplate): string | undefined {
    return this.#drains.get(loaded)?.refusal;
  }

  /** A check sees the old files before the turn, and may see them after a `reload` has timed out. */
  stateOf(loaded: LoadedTemplate): HealthState | undefined {
    const state = this.#healths.get(loaded)?.state;
    if (state !== undefined && this.#awaitingTurn.includes(loaded)) return { kind: "waiting" };
    return this.#overdue !== undefined && state?.kind === "passing" ? { kind: "waiting" } : state;
  }

  /**
   * Whether new files must wait until the check has passed or failed. Each write begins the check
   * again, so steady changes would keep the instances out, and the neighbours waiting, for ever.
   *
   * A retried `reload` also begins the check again, so the verdict may never come, and the next
   * file may be the repair. Hence the clock alone ends the wait, after the time for one restart.
   * Nothing waits after a `reload` that has failed or timed out.
   */
  get needsVerdict(): boolean {
    if (this.#awaitingTurn.length > 0 || (this.failure ?? this.#overdue) !== undefined)
      return false;
    return this.#isVerdictDue && !this.#isVerdictLate;
  }

  get #isVerdictLate(): boolean {
    return performance.now() >= (this.#verdictDueAt ?? Infinity) + this.#restartMs;
  }

  get #isVerdictDue(): boolean {
    return performance.now() >= (this.#verdictDueAt ?? Infinity);
  }

  /** The entry's check starts again when no reload is pending any longer. */
  noteWrite(loaded: LoadedTemplate): void {
    this.#healths.get(loaded)?.stop();
    if (!this.#isVerdictDue) this.#drains.get(loaded)?.noteWrite();
    this.#overdue = undefined;
  }

  /**
   * Call this after each write, with the assignment of each entry whose file follows it, and the
   * entries whose files have changed. A put during a long trial brings no new assignment.
   */
  noteStages(
    assignments: ReadonlyMap<LoadedTemplate, Assignment | undefined>,
    changed: readonly LoadedTemplate[],
  ): void {
    const isInNewBatch = (loaded: LoadedTemplate): boolean => {
      const now = assignments.get(loaded);
      return now !== undefined && !isDeepStrictEqual(now, this.#assignments.get(loaded));
    };
    const draining = changed.filter((loaded) => this.#drains.has(loaded));
    if (draining.length > 0) this.#isPaced = draining.some(isInNewBatch);
    for (const [loaded, assignment] of assignments) this.#assignments.set(loaded, assignment);
  }

  /**
   * Runs `reload` for these files, if any, and starts the checks. Rejects if it should run again.
   * Resolves with false, and runs nothing, if it is not this machine's turn to drain.
   */
  async reload(files: readonly Located[]): Promise<boolean> {
    let hasTurn = true;
    try {
      if (files.length === 0) this.failure = undefined;
      else if (this.#overdue === undefined) {
        hasTurn = await this.#drain(files);
        if (hasTurn) await this.#run(files);
      } else if (this.#hasRestarted) {
        await this.#batch.groupOf(files[0]!.loaded).noteReloaded(files);
        this.#noteReloaded();
      }
      return hasTurn;
    } finally {
      // A pass during the wait has ended no drain, so the check must pass again.
      if (hasTurn) for (const loaded of this.#awaitingTurn) this.#healths.get(loaded)?.stop();
      this.#awaitingTurn = hasTurn ? [] : files.map(({ loaded }) => loaded);
      // The checks run between any two tries. So a program that stays healthy gets its traffic
      // back, and one that breaks or recovers while it waits is known to have done so.
      if (!this.#options.signal.aborted)
        for (const health of this.#healths.values()) health.start();
      const times = this.#undecided().map(({ healthy }) => healthy!.withinMs);
      if (times.length > 0) this.#verdictDueAt ??= performance.now() + Math.max(...times);
    }
  }

  async close(): Promise<void> {
    await Promise.all(Array.from(this.#healths.values(), (health) => health.close()));
  }

  async #run(files: readonly Located[]): Promise<void> {
    for (const health of this.#healths.values()) health.noteReloading();
    try {
      await this.#batch.reload(files);
      this.#noteReloaded();
    } catch (error) {
      if (!(error instanceof CommandTimeout) || this.#healths.size === 0) throw error;
      const { target, message } = error;
      this.#options.logger.warn("waiting for the program to start", { target, error: message });
      this.#overdue = error;
      this.failure = undefined;
      for (const health of this.#healths.values()) health.stop();
    } finally {
      for (const health of this.#healths.values()) health.noteReloaded();
    }
  }

  /**
   * Only a program that was down after the timeout, and is up now, is known to have read the files.
   * One that was healthy all along may never have got the command.
   */
  get #hasRestarted(): boolean {
    const all = [...this.#healths.values()];
    return all.every(isPassing) && all.some(({ hasFailedRun }) => hasFailedRun);
  }

  #noteReloaded(): void {
    this.#overdue = undefined;
    this.failure = undefined;
    // Failed reloads have used up the wait, so only now can the program get its verdict.
    if (this.#isVerdictLate) this.#verdictDueAt = performance.now();
    this.reloads++;
    for (const { options } of this.#batch.groups.flatMap(({ members }) => members))
      this.#options.logger.info("reloaded", { target: options.target });
  }

  /** The checks stop only after the turn, or the tries for it would keep them from a verdict. */
  async #drain(files: readonly Located[]): Promise<boolean> {
    const entries = files.map(({ loaded }) => loaded);
    const due = entries.filter((it) => this.#drains.has(it) && !this.#drained.has(it));
    if (due.length > 0 && !(await this.#takeTurn(due))) return false;
    // A check that passes would end the drain.
    for (const loaded of entries) this.#healths.get(loaded)?.stop();
    for (const loaded of due) this.#drained.add(loaded);
    if (due.length > 0) await sleep(Math.max(...due.map(delayOf)), this.#options.signal);
    return true;
  }

  async #takeTurn(due: readonly LoadedTemplate[]): Promise<boolean> {
    const { from, logger, signal } = this.#options;
    const drains = due.map((loaded) => this.#drains.get(loaded)!);
    const reload = { isPaced: this.#isPaced, hasFailed: this.#failed.size > 0, signal };
    const hasTurn = await blame(due[0]!, from.drains!.begin(drains, reload));
    if (!hasTurn && this.#awaitingTurn.length === 0 && !signal.aborted)
      logger.info("the reload waits for its turn to drain", { target: due[0]!.options.target });
    return hasTurn;
  }

  #undecided(): LoadedTemplate[] {
    return [...this.#drained].filter((it) => this.#healths.get(it)!.state.kind === "waiting");
  }

  #noteHealth(loaded: LoadedTemplate, state: HealthState): void {
    const { logger, onHealth } = this.#options;
    const { target } = loaded.options;
    if (state.kind === "failed") {
      const error = this.#batch.masked(state.details);
      logger.warn("the program is not healthy", { target, error });
      this.#failed.add(loaded);
      this.#drains.get(loaded)?.noteFailed();
    } else if (state.kind === "passing") {
      logger.info("the program is healthy", { target });
      this.#failed.delete(loaded);
      // A pass before the turn is that of the old files, and an earlier agent's drain may go on.
      if (this.#drained.has(loaded) || !this.#awaitingTurn.includes(loaded))
        this.#drains.get(loaded)?.notePassing();
      this.#drained.delete(loaded);
    }
    if (this.#undecided().length === 0) this.#verdictDueAt = undefined;
    this.#judgeOverdue(state);
    onHealth();
  }

  #judgeOverdue(news: HealthState): void {
    if (this.#overdue === undefined) return;
    if (this.#hasRestarted) return this.#options.onReloadDue();
    if (news.kind === "failed" || [...this.#healths.values()].every(isPassing))
      this.failure = this.#overdue;
    if (news.kind !== "failed") return;
    this.#overdue = undefined;
    this.#options.onReloadDue();
  }
}

const delayOf = ({ options }: LoadedTemplate): number => options.drainDelayMs ?? DRAIN_DELAY_MS;

const isPassing = ({ state }: Health): boolean => state.kind === "passing";
