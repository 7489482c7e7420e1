import { spawn } from "node:child_process";
import { constants } from "node:os";
import { isatty } from "node:tty";
import { errnoText, quoteText } from "../../../common/base/index.ts";
import { Exit, inheritanceOf, keepBlocking } from "../../../common/command-line/index.ts";
import { sleep } from "../../../common/timers/index.ts";
import { type Launch, STATUS_CANNOT_RUN } from "./launch.ts";

const STATUS_NOT_FOUND = 127;
/** A shell reports a program that a signal ended as this plus the signal's number. */
const STATUS_SIGNALLED = 128;
/** No event tells that a process group is empty. */
const POLL_MS = 20;

const ENDING: readonly NodeJS.Signals[] = ["SIGINT", "SIGQUIT", "SIGTERM"];
const OTHERS: readonly NodeJS.Signals[] = ["SIGHUP", "SIGUSR1", "SIGUSR2", "SIGWINCH", "SIGCONT"];
/** A terminal sends these to all processes of its foreground group. */
const FROM_TERMINAL: ReadonlySet<string> = new Set(["SIGINT", "SIGQUIT", "SIGWINCH"]);

/** Runs one program at a time as a child, and passes this process's signals on to it. */
export class Supervisor {
  /** Whether a signal has asked for the end. No program should be started after that. */
  isEnding = false;
  readonly #hasOwnGroup: boolean;
  /** The program's process, or minus its group. */
  #target: number | undefined;

  /**
   * In a group of its own, a program can be stopped with all its children. Node makes that group a
   * session, so the program can read and write a terminal, but not open /dev/tty.
   */
  constructor({ hasOwnGroup }: { readonly hasOwnGroup: boolean }) {
    this.#hasOwnGroup = hasOwnGroup;
    // Node would open this stream when the first socket closes, while the program is writing.
    keepBlocking(process.stderr);
    const sharesTerminal = !hasOwnGroup && [0, 1, 2].some(isatty);
    const { ignored } = inheritanceOf(process.env);
    for (const signal of [...ENDING, ...OTHERS]) {
      process.removeAllListeners(signal).on(signal, () => {
        this.isEnding ||= ENDING.includes(signal) && !ignored.includes(signal);
        if (!sharesTerminal || !FROM_TERMINAL.has(signal)) this.#send(signal);
      });
    }
    if (hasOwnGroup) process.on("SIGTSTP", () => this.#suspend());
  }

  /** Resolves with the program's exit status, as a shell reports it. Rejects with `Exit`. */
  run({ argv: [program = "", ...args], env, descriptors }: Launch): Promise<number> {
    const passed = [0, 1, 2, ...descriptors];
    const stdio = Array.from({ length: Math.max(...passed) + 1 }, (_, fd) =>
      passed.includes(fd) ? fd : "ignore",
    );
    return new Promise<number>((resolve, reject) => {
      const child = spawn(program, args, { env, stdio, detached: this.#hasOwnGroup });
      this.#target = child.pid && (this.#hasOwnGroup ? -child.pid : child.pid);
      child.once("error", reject).once("exit", (status, signal) => {
        resolve(status ?? STATUS_SIGNALLED + constants.signals[signal!]);
      });
    }).catch((error: NodeJS.ErrnoException) => {
      const status = error.code === "ENOENT" ? STATUS_NOT_FOUND : STATUS_CANNOT_RUN;
      throw new Exit(status, `cannot run ${quoteText(program)}: ${errnoText(error)}`);
    });
  }

  /** Sends SIGTERM, and SIGKILL to the processes that are left after the time. */
  async stop(timeoutMs: number): Promise<void> {
    const killAt = performance.now() + timeoutMs;
    for (let isLeft = this.#send("SIGTERM"); isLeft; isLeft = this.#send(0)) {
      if (performance.now() >= killAt) return void this.#send("SIGKILL");
      await sleep(POLL_MS);
    }
  }

  /** Ctrl-Z. A group outside the terminal's session would ignore SIGTSTP. */
  #suspend(): void {
    this.#send("SIGSTOP");
    process.kill(process.pid, "SIGSTOP");
  }

  /** Returns whether any process was there to get the signal. */
  #send(signal: NodeJS.Signals | 0): boolean {
    try {
      return this.#target !== undefined && process.kill(this.#target, signal);
    } catch {
      return false;
    }
  }
}
