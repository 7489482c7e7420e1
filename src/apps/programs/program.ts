import type { Logger } from "../../common/observe/index.ts";
import type { FileSettings, ProgramFile } from "./file.ts";
import type { HealthCheck, Verdict } from "./health.ts";
import { Hold } from "./hold.ts";
import { Monitor } from "./monitor.ts";
import { type Failure, type ReloadOptions, runReload } from "./reload.ts";
import { needsTurn, type TurnOptions, Turns, type Write } from "./turns.ts";

/** What the agent is doing with a program. `files` are those that the reload is for. */
type ProgramState =
  /** No reload is under way. The checks judge the files, and a failed reload awaits its retry. */
  | { readonly kind: "idle" }
  /** Another machine is drained, or the cluster is out of reach. The checks see the old files. */
  | { readonly kind: "awaitingTurn"; readonly files: readonly ProgramFile[] }
  /** The instances are out of discovery, and clients get `drain-delay` to notice that. */
  | { readonly kind: "draining"; readonly files: readonly ProgramFile[] }
  /** The command `reload` is running. */
  | { readonly kind: "reloading"; readonly files: readonly ProgramFile[] }
  /**
   * The command was killed, but a restart that it has begun may go on. It counts as a success when
   * the program goes down and comes back. It is repeated when a check fails or a file changes.
   */
  | { readonly kind: "timedOut"; readonly timeout: Failure };

/** How far a file with a check has come: to a step before its reload has ended, or to a verdict. */
export type FileState =
  { readonly kind: "written" | Exclude<ProgramState["kind"], "idle"> } | Verdict;

/** After `failed` and `awaitingTurn`, the caller has to try again. */
export type Attempt = "done" | "awaitingTurn" | "failed";

export interface ProgramOptions extends TurnOptions, Pick<ReloadOptions, "masked"> {
  readonly logger: Logger;
  /** Called when a `reload` that has timed out needs another call of `reload`. */
  onReloadDue(): void;
}

/**
 * The program that reads the files with one `reload`. The caller runs `takeWrites` and `reload` one
 * at a time. Aborting the signal kills a running command, and ends the checks.
 */
export class Program {
  /** In the order of their settings. */
  readonly files: readonly ProgramFile[];
  /** How often `reload` has succeeded. */
  reloads = 0;
  /** Why the last attempt to reload has failed. It stays during the retries. */
  failure: Failure | undefined;
  #state: ProgramState = { kind: "idle" };
  readonly #options: ProgramOptions;
  readonly #monitors = new Map<HealthCheck | undefined, Monitor>();
  readonly #turns: Turns;

  constructor(settings: readonly FileSettings[], options: ProgramOptions) {
    this.#options = options;
    const first = settings.find(({ healthy }) => healthy)?.healthy;
    this.files = settings.map((one) =>
      this.#addFile(one, one.healthy ?? (one.report ? first : undefined)),
    );
    this.#turns = new Turns(this.files, options);
  }

  /** Resolves when the signal has aborted, and the last run of each check has ended. */
  async ended(): Promise<void> {
    for (const monitor of this.#monitors.values()) await monitor.ended;
  }

  /** Undefined for a file without a check. */
  stateOf(file: ProgramFile): FileState | undefined {
    const state = this.#state;
    if (file.check === undefined) return undefined;
    if ("files" in state && state.files.includes(file)) return { kind: state.kind };
    if (file.seen === undefined) return { kind: "written" };
    // After a timeout, a check that passes may still see the old files.
    const { verdict } = file.seen;
    return state.kind === "timedOut" && verdict.kind !== "failed" ? { kind: "timedOut" } : verdict;
  }

  /**
   * Whether new files must wait until the check has passed or failed. Each write makes the program
   * start again, so steady changes would keep the instances out, and the neighbours waiting, for
   * ever. Nothing waits after a `reload` that has failed or timed out.
   */
  get needsVerdict(): boolean {
    return this.#state.kind === "idle" && this.failure === undefined && this.#turns.needsVerdict;
  }

  /** Call this when files were replaced. They have no verdict until the next call of `reload`. */
  takeWrites(writes: readonly Write[]): void {
    if (writes.length === 0) return;
    this.#stopChecks(writes.map(({ file }) => file));
    this.#turns.prolong(writes);
    if (this.#state.kind === "timedOut") this.#enter({ kind: "idle" });
  }

  /**
   * Drains and reloads the program for the files that await a reload, if there are any. Rejects
   * only if a file's `onReloaded` does.
   */
  async reload(files: readonly ProgramFile[]): Promise<Attempt> {
    try {
      return await this.#attempt(files);
    } finally {
      // The checks run between any two attempts. So a program that stays healthy gets its traffic
      // back, and one that breaks or recovers while it waits is known to have done so.
      for (const monitor of this.#monitors.values()) monitor.start();
      this.#turns.expectVerdict();
    }
  }

  /** Records a failed attempt to reload. The caller uses it for failures of its own part. */
  fail(failure: Failure): "failed" {
    const { logger, signal } = this.#options;
    const { target, message: error } = failure;
    if (error !== this.failure?.message && !signal.aborted)
      logger.warn("the reload will be tried again", { target, error });
    this.failure = failure;
    return "failed";
  }

  async #attempt(files: readonly ProgramFile[]): Promise<Attempt> {
    if (files.length === 0) {
      this.#enter({ kind: "idle" });
      this.failure = undefined;
      return "done";
    }
    if (this.#state.kind === "timedOut") return this.#hasRestarted ? this.#succeed(files) : "done";
    const turn = await this.#turns.take(files);
    if (turn === "wait") return this.#awaitTurn(files);
    if (turn !== "taken") {
      this.#enter({ kind: "idle" });
      return this.fail(turn);
    }
    this.#enter({ kind: "draining", files });
    // A check that passes would end the drain. Stopped before the turn, it would get no verdict.
    this.#stopChecks(files);
    await this.#turns.drain(files);
    return this.#runCommand(files);
  }

  #awaitTurn(files: readonly ProgramFile[]): Attempt {
    const { logger, signal } = this.#options;
    const { target } = files.find(needsTurn)!.settings;
    if (this.#state.kind !== "awaitingTurn" && !signal.aborted)
      logger.info("the reload waits for its turn to drain", { target });
    this.#enter({ kind: "awaitingTurn", files });
    return "awaitingTurn";
  }

  async #runCommand(files: readonly ProgramFile[]): Promise<Attempt> {
    using restart = new DisposableStack();
    for (const monitor of this.#monitors.values()) restart.use(monitor.allowRestart());
    this.#enter({ kind: "reloading", files });
    const settings = files.map((file) => file.settings);
    const failure = await runReload(settings, this.#options);
    if (failure?.isTimeout && this.#judged.length > 0) return this.#awaitStart(failure);
    this.#enter({ kind: "idle" });
    if (failure !== undefined) return this.fail(failure);
    return await this.#succeed(files);
  }

  #awaitStart(timeout: Failure): Attempt {
    const { target, message: error } = timeout;
    this.#options.logger.warn("waiting for the program to start", { target, error });
    this.#enter({ kind: "timedOut", timeout });
    this.failure = undefined;
    this.#stopChecks(this.files);
    return "done";
  }

  async #succeed(files: readonly ProgramFile[]): Promise<Attempt> {
    for (const { settings } of files) await settings.onReloaded();
    this.#enter({ kind: "idle" });
    this.failure = undefined;
    this.#turns.renewWait();
    this.reloads++;
    for (const { settings } of this.files)
      this.#options.logger.info("reloaded", { target: settings.target });
    return "done";
  }

  #enter(state: ProgramState): void {
    // A pass during the wait for a turn ends no drain. So the check has to pass once more after it.
    if (this.#state.kind === "awaitingTurn" && state.kind !== "awaitingTurn")
      this.#stopChecks(this.#state.files);
    this.#state = state;
  }

  #stopChecks(files: readonly ProgramFile[]): void {
    for (const monitor of this.#monitors.values()) monitor.stop(files);
  }

  #takeVerdicts(files: readonly ProgramFile[]): void {
    const { logger, masked, onChange } = this.#options;
    for (const file of files) {
      const { verdict } = file.seen!;
      const { target } = file.settings;
      if (verdict.kind === "passing") logger.info("the program is healthy", { target });
      if (verdict.kind === "failed")
        logger.warn("the program is not healthy", { target, error: masked(verdict.details) });
      if (verdict.kind !== "starting") file.hasFailed = verdict.kind === "failed";
      this.#turns.settle(file, { awaitsTurn: this.stateOf(file)?.kind === "awaitingTurn" });
    }
    if (this.#state.kind === "timedOut") this.#judgeTimeout(this.#state.timeout);
    onChange();
  }

  #judgeTimeout(timeout: Failure): void {
    if (this.#hasRestarted) return this.#options.onReloadDue();
    const hasFailed = this.#judged.some(({ seen }) => seen?.verdict.kind === "failed");
    if (hasFailed || this.#judged.every(isPassing)) this.failure = timeout;
    if (!hasFailed) return;
    this.#enter({ kind: "idle" });
    this.#options.onReloadDue();
  }

  /**
   * Only a program that was down after the timeout, and is up now, is known to have read the files.
   * One that was healthy all along may never have got the command.
   */
  get #hasRestarted(): boolean {
    return this.#judged.every(isPassing) && this.#judged.some(({ seen }) => seen?.cause);
  }

  get #judged(): ProgramFile[] {
    return this.files.filter(({ check }) => check !== undefined);
  }

  #addFile(settings: FileSettings, check: HealthCheck | undefined): ProgramFile {
    const { logger, signal, masked, onChange } = this.#options;
    const monitor = this.#monitors.getOrInsertComputed(
      check,
      () => new Monitor(check, signal, (files) => this.#takeVerdicts(files)),
    );
    const hold = new Hold({
      isIntact: settings.isIntact,
      onChange,
      onRunDue: () => monitor.loop.wake(),
      onBreak: ({ details }) => {
        const fields = { target: settings.target, error: masked(details) };
        logger.warn("a run of the check has failed, so the hold begins again", fields);
      },
    });
    const file: ProgramFile = { settings, check, hold };
    monitor.files.push(file);
    return file;
  }
}

const isPassing = ({ seen }: ProgramFile): boolean => seen?.verdict.kind === "passing";
