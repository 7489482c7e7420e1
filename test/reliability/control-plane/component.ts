import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, openSync, readFileSync } from "node:fs";
import { endWithUs } from "../../lib/processes.ts";

const RESTART_MS = 1_000;
const LOG_TAIL_CHARS = 1_000;

export interface ComponentOptions {
  readonly program: string;
  readonly flags: readonly string[];
  /** The working and home directory, in which relative paths of the flags begin. */
  readonly folder: string;
  readonly logFile: string;
  /** Called with the end of the log when the program has ended by itself. */
  readonly onExit: (log: string) => void;
}

/** A program of Kubernetes. If it ends by itself, it is started again, as the kubelet would do. */
export class Component {
  readonly #options: ComponentOptions;
  #child!: ChildProcess;
  #closed!: Promise<unknown>;
  #restart: NodeJS.Timeout | undefined;

  constructor(options: ComponentOptions) {
    this.#options = options;
    this.start();
  }

  get pid(): number {
    return this.#child.pid!;
  }

  start(): void {
    const { program, flags, folder, logFile, onExit } = this.#options;
    const log = openSync(logFile, "a");
    // The user's own configuration of Kubernetes or of a proxy must not reach the program.
    const env = { HOME: folder };
    const child = spawn(program, flags, { cwd: folder, env, stdio: ["ignore", log, log] });
    closeSync(log);
    endWithUs(child);
    this.#child = child;
    this.#closed = new Promise((resolve) => child.once("close", resolve));
    child.once("close", () => {
      if (child.killed) return;
      onExit(readFileSync(logFile, "utf8").slice(-LOG_TAIL_CHARS));
      this.#restart = setTimeout(() => this.start(), RESTART_MS);
    });
  }

  async kill(): Promise<void> {
    clearTimeout(this.#restart);
    this.#child.kill("SIGKILL");
    await this.#closed;
  }
}
