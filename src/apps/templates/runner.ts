import { backoffMs } from "../../common/base/index.ts";
import type { Logger } from "../../common/observe/index.ts";
import { after, sleep, type Timer } from "../../common/timers/index.ts";
import { type Attempt, Program } from "../programs/index.ts";
import { Batch, type Outcome } from "./batch.ts";
import { Entry } from "./entry.ts";
import type { Change, Group, TargetError } from "./group.ts";
import { inputsOf, type Sources } from "./inputs.ts";
import type { LoadedTemplate } from "./options.ts";
import { afterReload, beforeReplacing } from "./reports.ts";

const DELAY_MS = 50;
/** The least time between two reloads. nginx, for example, starts new workers at each reload. */
const RELOAD_PAUSE_MS = 1_000;
/** The pause after a failure doubles from the minimum up to the maximum. */
const BACKOFF = { firstMs: 1_000, maxMs: 30_000 };
/** The pause between two tries for a turn. A slow try lengthens it, which spares a busy cluster. */
const TURN_PAUSE = { minMs: 250, maxMs: 5_000, factor: 10 };
/** How often `close` checks whether the work that it waits for is stuck on the disk. */
const CLOSING_MS = 100;
/** How often a runner looks whether one of its files was deleted or edited, and renews its claims. */
const LOOK_MS = 2_000;

/** A template that keeps its file up to date. */
export interface RunningTemplate {
  /** How often the file was replaced, and how often `reload` has succeeded. */
  readonly writes: number;
  readonly reloads: number;
  /** What is wrong with the file, or with the program that reads it. Undefined if nothing is. */
  readonly problem: string | undefined;
  /**
   * Stops all templates of the batch. It kills a running command, and does not wait for a hung
   * disk. If a reload is still pending, the next start runs it.
   */
  close(): Promise<void>;
}

/**
 * Keeps the files of a batch up to date. They share one reload and one `close`.
 * Returns at once, even if the cluster is unreachable. Failures are logged and retried.
 */
export function startTemplates(
  members: readonly LoadedTemplate[],
  from: Sources,
  logger: Logger,
): RunningTemplate[] {
  const runner = new Runner(members, from, logger);
  return runner.entries.map((entry) => ({
    get writes() {
      return entry.writes;
    },
    get reloads() {
      return runner.program.reloads;
    },
    get problem() {
      return runner.isHung ? "i/o timeout" : entry.problem;
    },
    close: () => runner.close(),
  }));
}

/** The schedule of one of a runner's jobs: looking for files, writing them, or running `reload`. */
class Job {
  /** By `performance.now()`. Infinity while there is nothing to do. */
  dueAt = 0;
  #failures = 0;

  /**
   * Makes the job due at `time`, unless it is due earlier. A job is never postponed, so steady
   * changes cannot starve it.
   */
  dueBy(time: number): void {
    this.dueAt = Math.min(this.dueAt, time);
  }

  /** Whether the job should run now. If so, it is due no longer. */
  take(): boolean {
    if (this.dueAt > performance.now()) return false;
    this.dueAt = Infinity;
    return true;
  }

  succeeded(): void {
    this.#failures = 0;
  }

  /** Schedules the next attempt. */
  failed(): void {
    this.dueBy(performance.now() + backoffMs(BACKOFF, this.#failures++));
  }
}

/** Runs one job at a time, so no file changes while a command reads it. */
class Runner {
  readonly entries: readonly Entry[];
  readonly program: Program;
  readonly #batch: Batch;
  readonly #logger: Logger;
  readonly #closing = new AbortController();
  readonly #looking = new Job();
  readonly #writing = new Job();
  /** Also due at the start, since an earlier process may have left a reload pending. */
  readonly #reloading = new Job();
  /** As of the end of the last jobs. */
  #isReloadDue = false;
  #reloadedAt = -Infinity;
  #timer: Timer | undefined;
  #work: Promise<void> | undefined;

  constructor(members: readonly LoadedTemplate[], from: Sources, logger: Logger) {
    const { signal } = this.#closing;
    const batch = new Batch(members, signal);
    const all = members.map(({ options }) => options);
    const inputs = inputsOf(all, from, { signal, logger }, () => this.#writeSoon());
    const settings = members.map((loaded) => ({
      ...loaded.options,
      healthy: loaded.healthy,
      isIntact: () => batch.groupOf(loaded).isIntact(loaded),
      onReloaded: () => batch.noteReloaded([{ loaded }]),
    }));
    const program = new Program(settings, {
      drainer: from.drains,
      logger,
      signal,
      masked: (output) => batch.masked(output),
      onChange: () => this.#report(),
      onReloadDue: () => {
        this.#reloading.dueBy(performance.now());
        this.#plan();
      },
    });
    this.entries = members.map((loaded, i) => {
      const group = batch.groupOf(loaded);
      const reporter = loaded.options.report ? from.reporter() : undefined;
      const file = program.files[i]!;
      return new Entry(loaded, { inputs: inputs[i]!, group, program, file, reporter, logger });
    });
    this.program = program;
    this.#batch = batch;
    this.#logger = logger;
    this.#report();
    this.#plan();
  }

  get isHung(): boolean {
    return this.#batch.groups.some((group) => group.isHung);
  }

  async close(): Promise<void> {
    this.#closing.abort();
    this.#timer?.stop();
    await this.program.ended();
    while (this.#work !== undefined && !this.isHung)
      await Promise.race([this.#work, sleep(CLOSING_MS)]);
    for (const { loaded, parts } of this.entries) parts.reporter?.delete(loaded.options.target);
  }

  #writeSoon(): void {
    const delays = this.entries.map(({ loaded }) => loaded.options.delayMs ?? DELAY_MS);
    this.#writing.dueBy(performance.now() + Math.max(...delays));
    this.#plan();
  }

  #plan(): void {
    this.#timer?.stop();
    const dueAt = Math.min(this.#looking.dueAt, this.#writing.dueAt, this.#reloading.dueAt);
    if (this.#work !== undefined || this.#closing.signal.aborted) return;
    this.#timer = after(dueAt - performance.now(), () => {
      this.#work = this.#runJobs().finally(() => {
        this.#work = undefined;
        this.#plan();
      });
    });
  }

  async #runJobs(): Promise<void> {
    if (this.#looking.take()) await this.#look();
    if (this.#writing.take()) await this.#write();
    if (this.#reloading.take()) await this.#reload();
    if (this.#closing.signal.aborted) return;
    this.#isReloadDue = this.#reloading.dueAt !== Infinity;
    for (const entry of this.entries) {
      entry.logEdit();
      // New keys that have changed no file are in force without a reload.
      if (!this.#isReloadDue)
        entry.progress = { ...entry.progress, inForce: entry.progress.written };
    }
    this.#report();
  }

  async #look(): Promise<void> {
    for (const entry of this.entries) if (await entry.look()) this.#writeSoon();
    this.#looking.dueBy(performance.now() + LOOK_MS);
  }

  async #write(): Promise<void> {
    // The pause also lets a neighbour take its turn before this machine takes the next.
    if (this.program.needsVerdict) return this.#writing.dueBy(performance.now() + RELOAD_PAUSE_MS);
    const readings = new Map(this.entries.map((entry) => [entry.loaded, entry.read()]));
    const onReplace = (changes: readonly Change[]): void => {
      const entries = changes.map(({ loaded }) => this.#entryOf(loaded));
      for (const entry of entries)
        entry.progress = beforeReplacing(entry.progress, readings.get(entry.loaded)!);
      this.#report(entries);
    };
    const outcomes = await this.#batch.update(readings, { onReplace });
    if (this.#closing.signal.aborted) return;
    const writes = [...outcomes].flatMap(([group, outcome]) => {
      if (outcome.kind === "waiting") return [];
      this.#announce(group, outcome);
      return group.members.flatMap(
        (loaded) => this.#entryOf(loaded).takeOutcome(outcome, readings.get(loaded)!) ?? [],
      );
    });
    this.program.takeWrites(writes);
    if (this.entries.some(({ writeFailure }) => writeFailure !== undefined)) this.#writing.failed();
    else this.#writing.succeeded();
  }

  /** Logs a group's new failure or its recovery, and schedules a reload if there is any news. */
  #announce({ members }: Group, outcome: Exclude<Outcome, { kind: "waiting" }>): void {
    const error = outcome.kind === "failed" ? outcome.error : undefined;
    const isUnchanged = outcome.changes.length === 0;
    if (isUnchanged && error?.message === this.#entryOf(members[0]!).writeFailure) return;
    if (error !== undefined)
      this.#logger.warn("the old file stays", { target: error.target, error: error.message });
    else if (isUnchanged)
      for (const { options } of members)
        this.#logger.info("the file is up to date", { target: options.target });
    // A write can fail after its renames, so any news schedules a reload: the marker files decide.
    this.#reloading.dueBy(this.#reloadedAt + RELOAD_PAUSE_MS);
  }

  async #reload(): Promise<void> {
    const attempt = await this.#tryReload().catch((error: TargetError) => this.program.fail(error));
    if (attempt === "awaitingTurn") return;
    const hasFailed = attempt === "failed";
    if (hasFailed) {
      this.#reloading.failed();
      this.#reloadedAt = performance.now();
    } else this.#reloading.succeeded();
    for (const entry of this.entries) entry.progress = afterReload(entry.progress, { hasFailed });
  }

  async #tryReload(): Promise<Attempt> {
    const pending = await this.#batch.awaitingReload((group, error) => {
      // The write that ends this failure schedules the reload again.
      this.#announce(group, { kind: "failed", error, changes: [] });
      for (const loaded of group.members) this.#entryOf(loaded).fail(error);
      this.#writing.failed();
    });
    const files = pending.map(({ loaded }) => this.#entryOf(loaded).parts.file);
    const begunAt = performance.now();
    const attempt = await this.program.reload(files);
    const now = performance.now();
    if (attempt === "awaitingTurn") {
      // Writes go on meanwhile, so a machine that waits skips a file that is rolled back.
      const { minMs, maxMs, factor } = TURN_PAUSE;
      this.#reloading.dueBy(now + Math.min(maxMs, minMs + factor * (now - begunAt)));
    } else if (pending.length > 0) this.#reloadedAt = now;
    return attempt;
  }

  #report(entries = this.entries): void {
    if (this.#closing.signal.aborted) return;
    for (const entry of entries) entry.report({ isReloadDue: this.#isReloadDue });
  }

  #entryOf(loaded: LoadedTemplate): Entry {
    return this.entries.find((entry) => entry.loaded === loaded)!;
  }
}
