/** A program that serves until it is stopped, or until this process ends. */
import { type ChildProcess, spawn } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { endWithUs, freshDir } from "./processes.ts";
import { until } from "./until.ts";

const LOG_TAIL_CHARS = 8_000;

export class Daemon {
  readonly #child: ChildProcess;
  readonly #closed: Promise<unknown>;
  /** The last part of the program's output. */
  log = "";

  constructor(program: string, args: readonly string[]) {
    this.#child = spawn(program, args, { stdio: ["ignore", "pipe", "pipe"] });
    this.#closed = new Promise((resolve) => this.#child.once("close", resolve));
    endWithUs(this.#child);
    for (const stream of [this.#child.stdout!, this.#child.stderr!]) {
      stream.on("data", (chunk) => (this.log = (this.log + chunk).slice(-LOG_TAIL_CHARS)));
    }
  }

  get pid(): number {
    return this.#child.pid!;
  }

  /** Waits until a condition holds. Rejects with the log if the program ends before. */
  async until(holds: () => unknown, timeoutMs?: number): Promise<this> {
    const hasEnded = () => (this.#child.exitCode ?? this.#child.signalCode) !== null;
    let isTrue: unknown;
    await until(async () => hasEnded() || (isTrue = await holds()), timeoutMs).catch(() => {});
    if (!isTrue) throw new Error(`${this.#child.spawnfile}: never true: ${holds}\n${this.log}`);
    return this;
  }

  async stop(signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
    this.#child.kill(signal);
    await this.#closed;
  }
}

/** Writes a file into a fresh directory, and returns its path. */
export function freshFile(name: string, text: string): string {
  const path = join(freshDir(), name);
  writeFileSync(path, text);
  return path;
}
