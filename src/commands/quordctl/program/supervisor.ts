import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { constants } from "node:os";
import { errnoText, quoteText } from "../../../common/base/index.ts";
import { Exit, inheritanceOf, initOf, keepBlocking } from "../../../common/command-line/index.ts";
import { system } from "../../../common/system/index.ts";
import { sleep } from "../../../common/timers/index.ts";
import { batchHint } from "../child.ts";
import { GroupSignals } from "./group-signals.ts";
import { hasTerminal, type Launch, SHELL, STATUS_CANNOT_RUN } from "./launch.ts";
import { hasOnlyZombies, stateOf } from "./proc.ts";

const STATUS_NOT_FOUND = 127;
/** A shell reports a program that a signal ended as this plus the signal's number. */
const STATUS_SIGNALLED = 128;
/** No event signals that a process group has become empty, so `stop` polls. */
const POLL_MS = 50;

const ENDING: readonly NodeJS.Signals[] = ["SIGINT", "SIGQUIT", "SIGTERM"];
const OTHERS = ["HUP", "USR1", "USR2", "WINCH", "CONT", "ALRM", "ABRT", "PWR"]
  .map((name) => `SIG${name}` as NodeJS.Signals)
  .filter((signal) => signal in constants.signals);

export interface SupervisorOptions {
  /**
   * Whether the program gets a process group of its own, in which it can be stopped with all its
   * children. Node makes that group a session, so the program can read and write a terminal, but
   * not open /dev/tty.
   */
  readonly hasOwnGroup: boolean;
  /**
   * Called at the first SIGINT or SIGTERM. The signal is forwarded to the program only after the
   * promise has resolved. SIGQUIT does not count, since Java only prints its threads and goes on.
   */
  readonly beforeEnd?: () => Promise<void>;
}

/** Runs one program at a time as a child, and ensures that each signal reaches it exactly once. */
export class Supervisor {
  /**
   * Whether SIGINT, SIGQUIT or SIGTERM has arrived, not counting one that the caller and the
   * program ignore. No program should be started after that.
   */
  isEnding = false;
  readonly #options: SupervisorOptions;
  readonly #groupSignals: GroupSignals | undefined;
  #ending: Promise<void> | undefined;
  /**
   * The argument for `kill`: the program's pid, negated if the program has its own process group.
   */
  #target: number | undefined;

  static async start(options: SupervisorOptions): Promise<Supervisor> {
    if (!system.hasJobControl) return new Supervisor({ ...options, hasOwnGroup: false });
    if (!existsSync(SHELL)) {
      // Without a shell, the terminal's signals cannot be told from others. So the program gets its
      // own group, and receives every signal through this process.
      return new Supervisor({ ...options, hasOwnGroup: options.hasOwnGroup || hasTerminal() });
    }
    const hasRepeats = initOf(process.env) === "shell";
    if (options.hasOwnGroup && !hasRepeats) return new Supervisor(options);
    const groupSignals = new GroupSignals([...ENDING, ...OTHERS], { hasRepeats });
    await groupSignals.caughtUp();
    return new Supervisor(options, groupSignals);
  }

  private constructor(options: SupervisorOptions, groupSignals?: GroupSignals) {
    this.#options = options;
    this.#groupSignals = groupSignals;
    // Node would otherwise open standard error by itself when the first socket closes, and could
    // make it non-blocking while the program is writing to it.
    keepBlocking(process.stderr);
    for (const signal of [...ENDING, ...OTHERS]) {
      process.removeAllListeners(signal).on(signal, () => void this.#passOn(signal));
    }
    if (options.hasOwnGroup) process.on("SIGTSTP", () => this.#suspend());
  }

  /** Resolves with the program's exit status, as a shell reports it. Rejects with `Exit`. */
  run({ argv: [program = "", ...args], env, descriptors }: Launch): Promise<number> {
    const { hasOwnGroup } = this.#options;
    const passed = [0, 1, 2, ...descriptors];
    const stdio = Array.from({ length: Math.max(...passed) + 1 }, (_, fd) =>
      passed.includes(fd) ? fd : "ignore",
    );
    return new Promise<number>((resolve, reject) => {
      const child = spawn(program, args, { env, stdio, detached: hasOwnGroup });
      this.#target = child.pid && (hasOwnGroup ? -child.pid : child.pid);
      child.once("error", reject).once("exit", (status, signal) => {
        resolve(status ?? STATUS_SIGNALLED + constants.signals[signal!]);
      });
    }).catch((error: NodeJS.ErrnoException) => {
      const status = error.code === "ENOENT" ? STATUS_NOT_FOUND : STATUS_CANNOT_RUN;
      throw new Exit(status, `cannot run ${quoteText(program)}: ${errnoText(error)}${batchHint()}`);
    });
  }

  /** Sends SIGTERM to the program's own group, and SIGKILL to what is left after `timeoutMs`. */
  async stop(timeoutMs: number): Promise<void> {
    const killAt = performance.now() + timeoutMs;
    for (let isLeft = this.#send("SIGTERM"); isLeft; isLeft = this.#send(0)) {
      if (performance.now() >= killAt) return void this.#send("SIGKILL");
      await sleep(POLL_MS);
      if (hasOnlyZombies(-this.#target!)) return;
    }
  }

  async #passOn(signal: NodeJS.Signals): Promise<void> {
    const program = stateOf(Math.abs(this.#target ?? 0));
    // A signal that the caller ignored ends nothing, unless the program has since stopped ignoring
    // it.
    const isIgnored =
      inheritanceOf(process.env).ignored.includes(signal) && (program?.ignores(signal) ?? true);
    const isEnd = ENDING.includes(signal) && !isIgnored;
    this.isEnding ||= isEnd;
    if (isEnd && signal !== "SIGQUIT") this.#ending ??= this.#options.beforeEnd?.();
    // Windows tells all programs of a console about Ctrl-C, and a signal from here would kill.
    if (!system.hasJobControl) return;
    const receiver = (await this.#groupSignals?.receiverOf(signal)) ?? "process";
    // Some programs, such as timeout(1), move to a group of their own.
    const isApart = this.#options.hasOwnGroup || program?.group !== stateOf(process.pid)?.group;
    if (receiver === "repeat" || (receiver === "group" && !isApart)) return;
    if (isEnd) await this.#ending;
    this.#send(signal);
  }

  /**
   * Handles Ctrl-Z. It sends SIGSTOP, since a group outside the terminal's session ignores SIGTSTP.
   */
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
