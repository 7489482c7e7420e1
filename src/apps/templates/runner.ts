import { backoffMs } from "../../common/base/index.ts";
import type { Logger } from "../../common/observe/index.ts";
import { after, sleep, type Timer } from "../../common/timers/index.ts";
import { Group, TargetError } from "./group.ts";
import { type Inputs, inputsOf, type Reading, type Sources } from "./inputs.ts";
import type { LoadedTemplate } from "./options.ts";

const DELAY_MS = 50;
/** The least time between two reloads. nginx, for example, starts new workers at each reload. */
const RELOAD_PAUSE_MS = 1_000;
/** The pause after a failure doubles from the minimum up to the maximum. */
const BACKOFF = { firstMs: 1_000, maxMs: 30_000 };
/** How often `close` checks whether the work that it waits for is stuck on the disk. */
const CLOSING_MS = 100;

/** A template that keeps its file up to date. */
export interface RunningTemplate {
  /** How often the file was replaced, and how often `reload` has succeeded. */
  readonly writes: number;
  readonly reloads: number;
  /** Why the file, or the program that reads it, is out of date. Undefined if nothing failed. */
  readonly problem: string | undefined;
  /**
   * Stops all templates of the group. It kills a running command, and does not wait for a hung
   * disk. If a reload is still pending, the next start runs it.
   */
  close(): Promise<void>;
}

/**
 * Keeps the files of a group up to date. They share one reload, one `problem` and one `close`.
 * Returns at once, even if the cluster is unreachable. Failures are logged and retried.
 */
export function startTemplates(
  members: readonly LoadedTemplate[],
  from: Sources,
  logger: Logger,
): RunningTemplate[] {
  const runner = new Runner(members, from, logger);
  return members.map((loaded) => ({
    get writes() {
      return runner.writes.get(loaded) ?? 0;
    },
    get reloads() {
      return runner.reloads;
    },
    get problem() {
      return runner.problem ?? runner.shortages.get(loaded);
    },
    close: () => runner.close(),
  }));
}

/** The schedule of one of a runner's two jobs: writing the files, or running `reload`. */
class Job {
  /** By `performance.now()`. Infinity while there is nothing to do. */
  dueAt = 0;
  problem: string | undefined;
  #failures = 0;

  /**
   * Makes the job due at `time`, unless it is due earlier. A job is never postponed, so steady
   * changes cannot starve it.
   */
  dueBy(time: number): void {
    this.dueAt = Math.min(this.dueAt, time);
  }

  succeeded(): void {
    [this.problem, this.#failures] = [undefined, 0];
  }

  /** Schedules the next attempt. Returns whether the problem differs from the previous one. */
  failed(problem: string): boolean {
    const isNew = problem !== this.problem;
    this.problem = problem;
    this.dueBy(performance.now() + backoffMs(BACKOFF, this.#failures++));
    return isNew;
  }
}

/** Runs one job at a time, so no file changes while a command reads it. */
class Runner {
  readonly writes = new Map<LoadedTemplate, number>();
  /** For each template, its services with too few instances. They block no other file. */
  readonly shortages = new Map<LoadedTemplate, string | undefined>();
  reloads = 0;
  readonly #members: readonly LoadedTemplate[];
  readonly #logger: Logger;
  readonly #closing = new AbortController();
  readonly #inputs: readonly Inputs[];
  readonly #group: Group;
  readonly #writing = new Job();
  /** Also due at the start, since an earlier process may have left a reload pending. */
  readonly #reloading = new Job();
  #reloadedAt = -Infinity;
  #timer: Timer | undefined;
  #work: Promise<void> | undefined;

  constructor(members: readonly LoadedTemplate[], from: Sources, logger: Logger) {
    const { signal } = this.#closing;
    this.#members = members;
    this.#logger = logger;
    this.#group = new Group(members, signal);
    const all = members.map(({ options }) => options);
    this.#inputs = inputsOf(all, from, signal, () => this.#writeSoon());
    this.#plan();
  }

  get problem(): string | undefined {
    if (this.#group.isHung) return "i/o timeout";
    return this.#writing.problem ?? this.#reloading.problem;
  }

  async close(): Promise<void> {
    this.#closing.abort();
    this.#timer?.stop();
    while (this.#work !== undefined && !this.#group.isHung)
      await Promise.race([this.#work, sleep(CLOSING_MS)]);
  }

  #writeSoon(): void {
    const delayMs = Math.max(...this.#members.map(({ options }) => options.delayMs ?? DELAY_MS));
    this.#writing.dueBy(performance.now() + delayMs);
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
    if (job.dueAt > performance.now()) return;
    job.dueAt = Infinity;
    try {
      await work();
    } catch (error) {
      const { message, target } = error as TargetError;
      if (this.#closing.signal.aborted || !job.failed(message)) return;
      this.#logger.warn(warning, { target, error: message });
    }
  }

  async #write(): Promise<void> {
    await this.#group.recover();
    const readings = this.#inputs.map((inputs) => inputs.read({ mayHold: true }));
    for (const [i, reading] of readings.entries()) {
      if (reading.kind === "lacking") throw new TargetError(this.#members[i]!, reading.cause);
    }
    if (readings.some(({ kind }) => kind === "waiting")) return;
    for (const [i, reading] of readings.entries()) this.#noteShortage(this.#members[i]!, reading);
    const changes = await this.#group.changesFor(readings);
    // `replace` can fail after its renames, so always schedule a reload: the marker files decide.
    const reloadSoon = (): void => this.#reloading.dueBy(this.#reloadedAt + RELOAD_PAUSE_MS);
    if (changes.length > 0) await this.#group.replace(changes).finally(reloadSoon);
    else if (this.#writing.problem !== undefined) this.#logInfo("the file is up to date");
    for (const { loaded } of changes) {
      this.writes.set(loaded, (this.writes.get(loaded) ?? 0) + 1);
      this.#logger.info("wrote a file", { target: loaded.options.target });
    }
    this.#writing.succeeded();
  }

  #noteShortage(loaded: LoadedTemplate, { kind, cause: error }: Reading): void {
    const [before, { target }] = [this.shortages.get(loaded), loaded.options];
    const news = kind === "ready" ? "a service is held back" : "the old file stays";
    if (error !== undefined && error !== before) this.#logger.warn(news, { target, error });
    this.shortages.set(loaded, error);
  }

  async #reload(): Promise<void> {
    let hasRun = true;
    try {
      hasRun = await this.#group.reload();
    } finally {
      if (hasRun) this.#reloadedAt = performance.now();
    }
    this.#reloading.succeeded();
    if (!hasRun) return;
    this.reloads++;
    this.#logInfo("reloaded");
  }

  #logInfo(news: string): void {
    for (const { options } of this.#members) this.#logger.info(news, { target: options.target });
  }
}
