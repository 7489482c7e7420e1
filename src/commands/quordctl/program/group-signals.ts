import { spawn } from "node:child_process";
import { constants } from "node:os";
import type { Writable } from "node:stream";
import { after } from "../../../common/timers/index.ts";
import { SHELL } from "./launch.ts";

/** How long to wait for the shell's answer, and how long its report of a signal stays valid. */
const TIMEOUT_MS = 2_000;

/**
 * Who has received a signal: this process alone, or its whole process group. A `repeat` is a second
 * copy of a signal to the group, which the launcher script forwards when it runs as process 1.
 */
export type Receiver = "process" | "group" | "repeat";

/**
 * Distinguishes signals to the whole process group, as from Ctrl-C, from signals to this process
 * alone, as from `docker stop`. Node does not name the sender of a signal. So a helper shell waits
 * in the same group, and prints the number of each signal that it gets. The shell echoes an empty
 * line after it has reported all earlier signals, and it ends with this process.
 */
export class GroupSignals {
  readonly #questions: Writable | undefined;
  readonly #hasRepeats: boolean;
  readonly #waiting: (() => void)[] = [];
  /**
   * By signal number: when the shell last reported the signal, and how many of its reports
   * `receiverOf` has not used yet.
   */
  readonly #reports = new Map<number, { at: number; count: number }>();

  constructor(signals: readonly NodeJS.Signals[], { hasRepeats }: { hasRepeats: boolean }) {
    const script = [
      ...signals.map((name) => constants.signals[name]).map((n) => `trap 'echo ${n}; s=1' ${n}`),
      'while s=; read -r line && echo || [ "$s" ]; do :; done',
    ];
    const shell = spawn(SHELL, ["-c", script.join("; ")], { cwd: "/", env: {} });
    this.#hasRepeats = hasRepeats;
    // A missing or killed shell reports nothing, so each signal counts as sent to this process
    // alone.
    shell.on("error", () => {}).on("close", () => this.#giveUp());
    this.#questions = shell.stdin?.on("error", () => {});
    shell.stdout?.setEncoding("latin1").on("data", (lines: string) => {
      for (const line of lines.split("\n").slice(0, -1)) this.#take(line);
    });
  }

  /**
   * Resolves when the shell has set its traps and has reported all signals up to now. It also
   * resolves if the shell is gone, or has not answered within `TIMEOUT_MS`.
   */
  caughtUp(): Promise<void> {
    if (!this.#questions?.writable) return Promise.resolve();
    this.#questions.write("\n");
    const timer = after(TIMEOUT_MS, () => this.#giveUp());
    return new Promise<void>((resolve) => this.#waiting.push(resolve)).then(() => timer.stop());
  }

  /**
   * Classifies a signal that this process has just received. Calls resolve in the order they were
   * made.
   */
  async receiverOf(signal: NodeJS.Signals): Promise<Receiver> {
    await this.caughtUp();
    const report = this.#recent(constants.signals[signal]);
    if (report === undefined) return "process";
    if (report.count === 0) return this.#hasRepeats ? "repeat" : "process";
    report.count--;
    return "group";
  }

  #take(line: string): void {
    if (line === "") return this.#waiting.shift()?.();
    const count = (this.#recent(Number(line))?.count ?? 0) + 1;
    this.#reports.set(Number(line), { at: performance.now(), count });
  }

  #recent(signal: number): { count: number } | undefined {
    const report = this.#reports.get(signal);
    return report && performance.now() - report.at < TIMEOUT_MS ? report : undefined;
  }

  #giveUp(): void {
    for (const resolve of this.#waiting.splice(0)) resolve();
  }
}
