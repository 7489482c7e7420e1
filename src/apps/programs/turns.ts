import { systemErrorText } from "../../common/base/index.ts";
import { sleep } from "../../common/timers/index.ts";
import type { Drainer } from "./drainer.ts";
import type { ProgramFile } from "./file.ts";
import { type Failure, RELOAD_TIMEOUT_MS } from "./reload.ts";

/** Twice the default time for which a client may keep an answer of DNS. */
const DRAIN_DELAY_MS = 2_000;

export interface TurnOptions {
  /** Without it, nothing is drained. */
  readonly drainer: Drainer | undefined;
  readonly signal: AbortSignal;
  /** Called when a verdict, the evidence of a hold, or the refusal of a drain has changed. */
  onChange(): void;
}

/** A file that was replaced. It is paced if a new batch of a stage has brought the change. */
export interface Write {
  readonly file: ProgramFile;
  readonly isPaced: boolean;
}

/** A program's turns to drain: from taking its instances out of discovery to the verdict. */
export class Turns {
  readonly #files: readonly ProgramFile[];
  readonly #options: TurnOptions;
  /** The longest time that a file permits from its turn to its verdict. */
  readonly #restartMs: number = 0;
  /** Whether the last change of a file with `drain` was paced. */
  #isPaced = false;
  /** When a drained program has had its `within` since its first reload, by `performance.now()`. */
  #verdictDueAt = Infinity;

  constructor(files: readonly ProgramFile[], options: TurnOptions) {
    this.#files = files;
    this.#options = options;
    const { drainer, signal, onChange: onRefusal } = options;
    // One command restarts them all. And no machine may hold one turn while it waits for another.
    const services = [...new Set(files.flatMap(({ settings }) => settings.drain ?? []))];
    for (const file of files) {
      if (file.check === undefined) continue;
      const { drain = [], timeoutMs = RELOAD_TIMEOUT_MS } = file.settings;
      const limitMs = delayOf(file) + timeoutMs + file.check.withinMs;
      this.#restartMs = Math.max(this.#restartMs, limitMs);
      if (drain.length > 0) file.drain = drainer?.open({ services, limitMs, signal, onRefusal });
    }
  }

  /**
   * Whether a drained program has had its `within`, and is still starting. A retried `reload` makes
   * it start again, so the verdict may never come, and the next file may be the repair. Hence this
   * also ends by the clock, after the time for one restart.
   */
  get needsVerdict(): boolean {
    const lateMs = performance.now() - this.#verdictDueAt;
    return lateMs >= 0 && lateMs < this.#restartMs;
  }

  /** A new file prolongs the turn, unless the verdict is due. */
  prolong(writes: readonly Write[]): void {
    const draining = writes.filter(({ file }) => file.drain !== undefined);
    if (draining.length > 0) this.#isPaced = draining.some(({ isPaced }) => isPaced);
    if (performance.now() >= this.#verdictDueAt) return;
    for (const { file } of draining) file.drain!.noteWrite();
  }

  /** Takes the instances out of discovery, if these files need that. Never rejects. */
  async take(files: readonly ProgramFile[]): Promise<"taken" | "wait" | Failure> {
    const due = files.filter(needsTurn);
    if (due.length === 0) return "taken";
    const { drainer, signal } = this.#options;
    const drains = due.map(({ drain }) => drain!);
    const hasFailed = this.#files.some((file) => file.hasFailed);
    try {
      const hasTurn = await drainer!.begin(drains, { isPaced: this.#isPaced, hasFailed, signal });
      return hasTurn ? "taken" : "wait";
    } catch (error) {
      const message = systemErrorText(error as Error);
      return { target: due[0]!.settings.target, message, reason: message };
    }
  }

  /** Call this after `take`. Waits until clients have noticed the drain. */
  async drain(files: readonly ProgramFile[]): Promise<void> {
    const due = files.filter(needsTurn);
    for (const file of due) file.isDrained = true;
    if (due.length > 0) await sleep(Math.max(...due.map(delayOf)), this.#options.signal);
  }

  /** Call this when a `reload` has succeeded. If failed ones have used up the wait, it begins anew. */
  renewWait(): void {
    const now = performance.now();
    if (now >= this.#verdictDueAt + this.#restartMs) this.#verdictDueAt = now;
  }

  /** Call this after each attempt to reload. Only the first one of a turn sets the time. */
  expectVerdict(): void {
    const times = this.#undecided().map(({ check }) => check!.withinMs);
    if (times.length > 0 && this.#verdictDueAt === Infinity)
      this.#verdictDueAt = performance.now() + Math.max(...times);
  }

  /** Call this when a file has a new verdict. A pass ends the file's drain. */
  settle(file: ProgramFile, { awaitsTurn }: { readonly awaitsTurn: boolean }): void {
    const kind = file.seen?.verdict.kind;
    if (kind === "failed") file.drain?.noteFailed();
    if (kind === "passing") {
      // A pass before the turn is that of the old file, and an earlier agent's drain may go on.
      if (file.isDrained || !awaitsTurn) file.drain?.notePassing();
      file.isDrained = false;
    }
    if (this.#undecided().length === 0) this.#verdictDueAt = Infinity;
  }

  #undecided(): ProgramFile[] {
    return this.#files.filter(
      ({ isDrained, seen }) => isDrained && (seen?.verdict.kind ?? "starting") === "starting",
    );
  }
}

export const needsTurn = ({ drain, isDrained }: ProgramFile): boolean =>
  drain !== undefined && !isDrained;

const delayOf = ({ settings }: ProgramFile): number => settings.drainDelayMs ?? DRAIN_DELAY_MS;
