import { type ChildProcess, spawn } from "node:child_process";
import {
  ByteCollector,
  bytesToText,
  errnoText,
  formatDuration,
  quoteText,
} from "../../common/base/index.ts";
import { userEnvironment } from "../../common/command-line/index.ts";
import { after } from "../../common/timers/index.ts";

/** Output beyond this is read and dropped, so the command never waits for a reader. */
const OUTPUT_BYTES_MAX = 4096;

/** A program that the command has left in the background may hold its outputs open for ever. */
const OUTPUT_AFTER_EXIT_MS = 100;

/** What bin/quord and systemd have set for this process alone. */
const OWN_VARIABLES: ReadonlySet<string> = new Set([
  "MALLOC_ARENA_MAX",
  "MALLOC_TRIM_THRESHOLD_",
  "UV_THREADPOOL_SIZE",
  "NOTIFY_SOCKET",
  "QUORD_NOTIFY_FD",
]);

export interface CommandOptions {
  /** After this time the command and all processes of its group are killed. */
  readonly timeoutMs: number;
  /** Kills them earlier. */
  readonly signal?: AbortSignal | undefined;
  /** Variables that the command gets in addition to the user's. */
  readonly env?: Readonly<Record<string, string>> | undefined;
  /** The working directory. Default: that of this process. */
  readonly cwd?: string | undefined;
}

export interface CommandResult {
  /** Undefined after status 0. Otherwise the cause, such as `exit status 2`, without arguments. */
  readonly failure: string | undefined;
  /** The first 4 KiB of standard output and error together, trimmed. Not escaped. */
  readonly output: string;
}

/**
 * Runs a program with its arguments: without a shell, without input, in a process group of its own.
 * Never rejects. Programs that the command leaves in the background live on, but lose its outputs.
 */
export async function runCommand(
  [program = "", ...args]: readonly string[],
  options: CommandOptions,
): Promise<CommandResult> {
  if (options.signal?.aborted === true) return { failure: "canceled", output: "" };
  try {
    const child = spawn(program, args, {
      cwd: options.cwd,
      env: { ...inheritedVariables(), ...options.env },
      stdio: ["ignore", "pipe", "pipe"],
      detached: true,
    });
    const [failure, output] = await Promise.all([endOf(child, options), outputOf(child)]);
    return { failure, output };
  } catch (error) {
    const failure = `cannot run ${quoteText(program)}: ${errnoText(error as Error)}`;
    return { failure, output: "" };
  }
}

function inheritedVariables(): NodeJS.ProcessEnv {
  const entries = Object.entries(process.env).filter(([name]) => !OWN_VARIABLES.has(name));
  return userEnvironment(Object.fromEntries(entries));
}

/** Resolves with the failure, if any. Rejects if the program cannot be started. */
function endOf(
  child: ChildProcess,
  { timeoutMs, signal }: CommandOptions,
): Promise<string | undefined> {
  const ended = new Promise<string | undefined>((resolve, reject) => {
    child.once("error", reject).once("exit", (status, by) => {
      resolve(status === 0 ? undefined : by === null ? `exit status ${status}` : `killed by ${by}`);
    });
  });
  // A process in a disk wait outlasts SIGKILL. Waiting for it keeps callers from starting more.
  let killedFor: string | undefined;
  const kill = (why: string): void => {
    killedFor ??= why;
    try {
      process.kill(-child.pid!, "SIGKILL");
    } catch {
      // The group has just ended, or belongs to another user, as after sudo.
    }
  };
  const cancel = (): void => kill("canceled");
  const timer = after(timeoutMs, () => kill(`timed out after ${formatDuration(timeoutMs)}`));
  signal?.addEventListener("abort", cancel);
  return ended
    .then((failure) => failure && (killedFor ?? failure))
    .finally(() => {
      timer.stop();
      signal?.removeEventListener("abort", cancel);
    });
}

function outputOf(child: ChildProcess): Promise<string> {
  const output = new ByteCollector();
  // The streams are missing if the process had no file descriptors left for them.
  const streams = [child.stdout, child.stderr];
  for (const stream of streams) {
    stream?.on("data", (piece: Buffer) =>
      output.add(piece.subarray(0, OUTPUT_BYTES_MAX - output.length)),
    );
  }
  child.once("exit", () => {
    const timer = after(OUTPUT_AFTER_EXIT_MS, () => streams.forEach((one) => one?.destroy()));
    child.once("close", () => timer.stop());
  });
  return new Promise((resolve) => {
    child.once("close", () => resolve(bytesToText(output.take()).trim()));
  });
}
