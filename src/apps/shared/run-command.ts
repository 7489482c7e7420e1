import { type ChildProcess, spawn } from "node:child_process";
import { existsSync } from "node:fs";
import type { Socket } from "node:net";
import { resolve as resolvePath } from "node:path";
import {
  ByteCollector,
  bytesToText,
  errnoText,
  formatDuration,
  quoteText,
} from "../../common/base/index.ts";
import { userEnvironment } from "../../common/command-line/index.ts";
import { system } from "../../common/system/index.ts";
import { after, sleep } from "../../common/timers/index.ts";

/** Output beyond this is read and dropped, so the command never waits for a reader. */
const OUTPUT_BYTES_MAX = 4096;

/**
 * How long to wait for output after the exit. A background process of the command may hold the
 * pipes open for ever.
 */
const OUTPUT_AFTER_EXIT_MS = 100;

/**
 * How long to wait for the exit after SIGKILL. A process survives it while it waits for a disk, or
 * if it belongs to another user, as after sudo.
 */
const EXIT_AFTER_KILL_MS = 1_000;

/**
 * The commands whose process has survived SIGKILL. They are not run again until it ends, or such
 * processes would pile up.
 */
const survivors = new Set<string>();

/**
 * Variables that bin/quord and systemd have set for this process alone. Commands do not inherit
 * them.
 */
const OWN_VARIABLES: ReadonlySet<string> = new Set([
  "MALLOC_ARENA_MAX",
  "MALLOC_TRIM_THRESHOLD_",
  "NOTIFY_SOCKET",
  "QUORD_NOTIFY_FD",
]);

export interface CommandOptions {
  /** After this time the command and all processes of its group are killed. */
  readonly timeoutMs: number;
  /** Aborting it kills the command and its group before the timeout. */
  readonly signal?: AbortSignal | undefined;
  /** Variables that the command gets in addition to the user's. */
  readonly env?: Readonly<Record<string, string>> | undefined;
  /** The working directory. Default: that of this process. */
  readonly cwd?: string | undefined;
  /**
   * If true, the command's output pipes are closed after the run, so that a process that it has
   * left in the background gets SIGPIPE when it writes. Otherwise a command that runs again and
   * again would pile up such processes and their readers.
   */
  readonly closesOutput?: boolean | undefined;
}

export interface CommandResult {
  /** Undefined after status 0. Otherwise the cause, such as `exit status 2`, without arguments. */
  readonly failure: string | undefined;
  /** The first 4 KiB of standard output and error together, trimmed. Not escaped. */
  readonly output: string;
}

/**
 * Runs a program with its arguments: without a shell, without input, in a process group of its own.
 * Never rejects. Programs that the command leaves in the background live on, also after the end of
 * this process, and their output is dropped.
 * A command that cannot be killed fails all the same, and does not run again before it has ended.
 */
export async function runCommand(
  [program = "", ...args]: readonly string[],
  options: CommandOptions,
): Promise<CommandResult> {
  if (options.signal?.aborted === true) return { failure: "canceled", output: "" };
  if (!system.hasJobControl)
    return { failure: "a command needs a process group, and Windows has none", output: "" };
  const id = JSON.stringify([options.cwd, program, ...args]);
  if (survivors.has(id)) return { failure: "its last run cannot be killed", output: "" };
  try {
    const child = spawn(program, args, {
      cwd: options.cwd,
      env: { ...inheritedVariables(), ...options.env },
      stdio: ["ignore", "pipe", "pipe"],
      detached: true,
    });
    const takeOutput = collectOutput(child, options);
    const failure = await endOf(child, options);
    if (child.exitCode === null && child.signalCode === null) {
      survivors.add(id);
      child.once("exit", () => survivors.delete(id));
    }
    return { failure, output: await takeOutput() };
  } catch (error) {
    const cause = causeOf(error as Error, program, options.cwd);
    return { failure: `cannot run ${quoteText(program)}: ${cause}`, output: "" };
  }
}

/**
 * Explains why a program could not be started. The system reports "no such file or directory" in
 * some cases where the file does exist.
 */
function causeOf(error: NodeJS.ErrnoException, program: string, cwd = "."): string {
  const path = resolvePath(cwd, program);
  // `path/` exists only for a directory, so the last test excludes directories.
  const isThere = existsSync(cwd) && existsSync(path) && !existsSync(`${path}/`);
  if (error.code !== "ENOENT" || !isThere) return errnoText(error);
  return program.includes("/")
    ? "the interpreter in its first line is missing, or that line ends in CRLF"
    : "it is not in PATH; begin it with ./";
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
  const { promise: ended, resolve, reject } = Promise.withResolvers<string | undefined>();
  child.once("error", reject).once("exit", (status, by) => {
    resolve(status === 0 ? undefined : by === null ? `exit status ${status}` : `killed by ${by}`);
  });
  let killedFor: string | undefined;
  const kill = (why: string): void => {
    killedFor ??= why;
    timer.stop();
    timer = after(EXIT_AFTER_KILL_MS, () => resolve(why));
    try {
      process.kill(-child.pid!, "SIGKILL");
    } catch {
      // The group has just ended, or belongs to another user.
    }
  };
  const cancel = (): void => kill("canceled");
  let timer = after(timeoutMs, () => kill(`timed out after ${formatDuration(timeoutMs)}`));
  signal?.addEventListener("abort", cancel);
  return ended
    .then((failure) => failure && (killedFor ?? failure))
    .finally(() => {
      timer.stop();
      signal?.removeEventListener("abort", cancel);
    });
}

/** Returns a function that waits a moment for the rest of the output, and resolves with all. */
function collectOutput(
  child: ChildProcess,
  { closesOutput }: CommandOptions,
): () => Promise<string> {
  const output = new ByteCollector();
  // The streams are missing if the process had no file descriptors left for them.
  const streams = [child.stdout, child.stderr];
  for (const stream of streams) {
    stream?.on("data", (piece: Buffer) =>
      output.add(piece.subarray(0, OUTPUT_BYTES_MAX - output.length)),
    );
  }
  const closed = new AbortController();
  child.once("close", () => closed.abort());
  return async () => {
    await sleep(OUTPUT_AFTER_EXIT_MS, closed.signal);
    for (const stream of streams) {
      if (closesOutput) stream?.destroy();
      else if (stream?.readable) discardRest(stream as Socket);
    }
    return bytesToText(output.take()).trim();
  };
}

/**
 * Discards further output. A background process would die of SIGPIPE if its output lost its reader.
 * So `cat` takes over: it reads until that process ends, and outlives this one. Without `cat`, this
 * process reads as long as it lives.
 */
function discardRest(stream: Socket): void {
  const readHere = (): void => void stream.removeAllListeners("data").unref().resume();
  try {
    spawn("cat", { stdio: [stream, "ignore", "ignore"], cwd: "/", detached: true })
      .once("spawn", () => stream.destroy())
      .once("error", readHere)
      .unref();
  } catch {
    readHere();
  }
}
