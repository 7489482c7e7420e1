import type { Logger } from "../../common/observe/index.ts";
import { after, sleep, type Timer } from "../../common/timers/index.ts";
import { Inputs, type Sources } from "./inputs.ts";
import type { LoadedTemplate } from "./options.ts";
import { causeOf, Target } from "./target.ts";

const DELAY_MS = 50;
/** The pause after a reload. nginx, for one, starts a new set of workers with each. */
const RELOAD_PAUSE_MS = 1_000;
/** The pause after a failure doubles between these two. */
const RETRY_MS_MIN = 1_000;
const RETRY_MS_MAX = 30_000;
/** How often `close` looks whether the work that it waits for hangs. */
const CLOSING_MS = 100;

/** A template that keeps its file up to date. */
export interface RunningTemplate {
  /** How often the file was replaced, and how often `reload` has succeeded. */
  readonly writes: number;
  readonly reloads: number;
  /** Why the file, or the program that reads it, is behind. Undefined if nothing has failed. */
  readonly problem: string | undefined;
  /**
   * Kills a command that runs, and does not wait for a disk that hangs. The next start makes up for
   * a reload that is owed.
   */
  close(): Promise<void>;
}

/** Returns at once, also while the cluster is away. Failures are logged and tried again. */
export function startTemplate(
  loaded: LoadedTemplate,
  from: Sources,
  logger: Logger,
): RunningTemplate {
  return new Keeper(loaded, from, logger);
}

/** One of the two jobs of a keeper: to write, or to reload. */
class Job {
  /** By `performance.now()`. Infinity while there is nothing to do. */
  dueAt = 0;
  problem: string | undefined;
  #retryMs = RETRY_MS_MIN;

  /** A later call never postpones the job, so steady changes cannot starve it. */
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
    [this.problem, this.#retryMs] = [undefined, RETRY_MS_MIN];
  }

  /** Plans the next attempt. Returns whether the problem is news. */
  failed(problem: string): boolean {
    const isNew = problem !== this.problem;
    this.problem = problem;
    this.dueBy(performance.now() + this.#retryMs);
    this.#retryMs = Math.min(2 * this.#retryMs, RETRY_MS_MAX);
    return isNew;
  }
}

/** Runs one job at a time, so the file does not change while a command reads it. */
class Keeper implements RunningTemplate {
  writes = 0;
  reloads = 0;
  readonly #loaded: LoadedTemplate;
  readonly #logger: Logger;
  readonly #closing = new AbortController();
  readonly #inputs: Inputs;
  readonly #target: Target;
  readonly #writing = new Job();
  /** Due at the start, too: an earlier process may have left a reload undone. */
  readonly #reloading = new Job();
  #reloadedAt = -Infinity;
  #timer: Timer | undefined;
  #work: Promise<void> | undefined;

  constructor(loaded: LoadedTemplate, from: Sources, logger: Logger) {
    const { signal } = this.#closing;
    this.#loaded = loaded;
    this.#logger = logger;
    this.#target = new Target(loaded, signal);
    this.#inputs = new Inputs(loaded.options, from, signal, () => this.#writeSoon());
    this.#plan();
  }

  get problem(): string | undefined {
    if (this.#target.isHung) return "i/o timeout";
    return this.#writing.problem ?? this.#reloading.problem;
  }

  async close(): Promise<void> {
    this.#closing.abort();
    this.#timer?.stop();
    while (this.#work !== undefined && !this.#target.isHung)
      await Promise.race([this.#work, sleep(CLOSING_MS)]);
  }

  #writeSoon(): void {
    this.#writing.dueBy(performance.now() + (this.#loaded.options.delayMs ?? DELAY_MS));
    this.#plan();
  }

  #plan(): void {
    this.#timer?.stop();
    const dueAt = Math.min(this.#writing.dueAt, this.#reloading.dueAt);
    if (dueAt === Infinity || this.#work !== undefined || this.#closing.signal.aborted) return;
    this.#timer = after(dueAt - performance.now(), () => {
      this.#work = this.#runJobs().finally(() => {
        this.#work = undefined;
        this.#plan();
      });
    });
  }

  async #runJobs(): Promise<void> {
    await this.#run(this.#writing, "the old file stays", () => this.#write());
    await this.#run(this.#reloading, "the reload will be tried again", () => this.#reload());
  }

  async #run(job: Job, warning: string, work: () => Promise<void>): Promise<void> {
    if (!job.take()) return;
    try {
      await work();
    } catch (error) {
      if (this.#closing.signal.aborted || !job.failed(causeOf(error))) return;
      this.#logger.warn(warning, { target: this.#loaded.options.target, error: job.problem });
    }
  }

  async #write(): Promise<void> {
    const reading = this.#inputs.read();
    if (reading.kind === "waiting") return;
    if (reading.kind === "lacking") throw new Error(reading.cause);
    const bytes = await this.#loaded.template.render(reading.snapshot);
    const change = await this.#target.changeTo(bytes);
    if (change !== undefined) {
      // `replace` may also fail after its rename. The mark on the disk decides about the reload.
      await this.#target.replace(change).finally(() => this.#reloadSoon());
      this.writes++;
      this.#logger.info("wrote a file", { target: this.#loaded.options.target });
    } else if (this.#writing.problem !== undefined) {
      this.#logger.info("the file is up to date", { target: this.#loaded.options.target });
    }
    this.#writing.succeeded();
  }

  #reloadSoon(): void {
    this.#reloading.dueBy(this.#reloadedAt + RELOAD_PAUSE_MS);
  }

  async #reload(): Promise<void> {
    let hasRun = true;
    try {
      hasRun = await this.#target.reload();
    } finally {
      if (hasRun) this.#reloadedAt = performance.now();
    }
    this.#reloading.succeeded();
    if (!hasRun) return;
    this.reloads++;
    this.#logger.info("reloaded", { target: this.#loaded.options.target });
  }
}
