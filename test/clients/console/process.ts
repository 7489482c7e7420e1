/** `quordctl console` as a person starts it. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { ctlProgram } from "../../lib/binaries.ts";
import { endWithUs } from "../../lib/processes.ts";

export class ConsoleProcess {
  /** Such as `http://127.0.0.1:40123`. */
  origin = "";
  /** What it has printed on standard error. */
  log = "";
  readonly #child;
  readonly #closed: Promise<unknown>;
  readonly #lines: AsyncIterator<string>;
  #unusedLink: string | undefined;

  private constructor(flags: readonly string[], env: NodeJS.ProcessEnv) {
    const patience = ["--dial-timeout=1m", "--command-timeout=1m"];
    this.#child = spawn(ctlProgram("quord"), ["console", ...patience, ...flags], {
      env: { ...process.env, ...env },
    });
    endWithUs(this.#child);
    this.#closed = once(this.#child, "close");
    this.#child.stderr.on("data", (chunk) => (this.log += chunk));
    this.#lines = createInterface(this.#child.stdout)[Symbol.asyncIterator]();
  }

  /** Rejects with the log if the command ends instead of serving. */
  static async start(
    flags: readonly string[],
    env: NodeJS.ProcessEnv = {},
  ): Promise<ConsoleProcess> {
    const started = new ConsoleProcess(flags, env);
    started.#unusedLink = await started.#nextLine();
    started.origin = new URL(started.#unusedLink).origin;
    return started;
  }

  get pid(): number {
    return this.#child.pid!;
  }

  /** The first link, and then one for each press of Enter. */
  async link(): Promise<string> {
    const first = this.#unusedLink;
    this.#unusedLink = undefined;
    if (first === undefined) this.#child.stdin.write("\n");
    return first ?? (await this.#nextLine());
  }

  async stop(): Promise<void> {
    this.#child.kill("SIGTERM");
    await this.#closed;
  }

  async #nextLine(): Promise<string> {
    const { value, done } = await this.#lines.next();
    if (!done) return value;
    await this.#closed;
    throw new Error(`quordctl console has ended with ${this.#child.exitCode}: ${this.log}`);
  }
}
