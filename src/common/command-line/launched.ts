/**
 * Makes a process that was started by a launcher in `bin/` behave like a Go program: its name, and
 * its answers to signals. Programs on Node cannot see some facts, which the launcher (in a release,
 * tools/release/prelude.c) puts into the environment:
 *
 *   QUORD_CALLED     the name that the program was called by
 *   QUORD_IGNORED    the signals that the parent process ignores, each behind a space
 *   QUORD_INHERITED  for quordctl, what else Node changes: `files=1024 fd=3 ignored=SIGPIPE`
 *   QUORD_INIT       `shell` or `prelude`, if that has stayed as process 1 to reap orphans
 *   QUORD_TUNED      set if GLIBC_TUNABLES is the launcher's, and not the user's
 *   QUORD_KEPT_*     the user's variables for other programs on Node
 */
import { accessSync, constants, writeFileSync } from "node:fs";
import { basename } from "node:path";

/** Signals that Go programs ignore. In Node they end the process or open its debugger. */
const WITHOUT_EFFECT: readonly NodeJS.Signals[] = [
  "SIGUSR1",
  "SIGUSR2",
  "SIGALRM",
  "SIGVTALRM",
  "SIGPROF",
  "SIGXCPU",
  "SIGIO",
  "SIGPWR",
];

const ENDING: readonly NodeJS.Signals[] = ["SIGHUP", "SIGINT", "SIGTERM"];

/** The exit status of a Go program after SIGQUIT, and after any ending signal as process 1. */
const STATUS_SIGNALLED = 2;

/**
 * The threads of libuv's pool. Look-ups by the C library may take half of them. The others have to
 * outlast the calls that hang on a disk: one for each file that is written or followed.
 */
const POOL_THREADS = 24;

const SHELL = "/bin/sh";
/** The exit by way of a shell takes some milliseconds, which only so short a run would notice. */
const SHORT_RUN_SECONDS = 1;

/** Whether this process is an executable of a release, which has Node and the bundle inside. */
export function isExecutable(): boolean {
  return process.getBuiltinModule("node:sea").isSea();
}

/** Sets the name of the process, its signal handlers and its threads. Programs call this first. */
export function settle(env: NodeJS.ProcessEnv, { isTool = false } = {}): void {
  if (isExecutable()) {
    env["QUORD_CALLED"] = basename(process.argv0);
    // The prelude has passed QUORD_NODE_OPTIONS to Node under this name.
    if (env["NODE_OPTIONS"] === env["QUORD_NODE_OPTIONS"]) delete env["NODE_OPTIONS"];
  }
  if (env["QUORD_TUNED"] !== undefined) delete env["GLIBC_TUNABLES"];
  delete env["QUORD_TUNED"];
  // libuv reads the variable at the first call that needs the pool.
  env["UV_THREADPOOL_SIZE"] = String(POOL_THREADS);
  exitWithoutThreads({ isTool });
  const ignored = ignoredSignals(env);
  for (const signal of [...WITHOUT_EFFECT, ...ignored]) process.on(signal, () => {});
  process.on("SIGQUIT", () => {
    process.stderr.write("SIGQUIT: quit\n");
    process.exit(STATUS_SIGNALLED);
  });
  if (process.pid === 1) ENDING.filter((signal) => !ignored.includes(signal)).forEach(endFirst);
  const name = env["QUORD_CALLED"];
  if (name !== undefined && process.platform === "linux") showName(name);
}

/**
 * `process.exit` waits for all threads. One of the pool may hang in a look-up or on a disk, and one
 * of V8 may wait for a collection that the main thread never makes (nodejs/node#54918). Node has no
 * `_exit`, so the process becomes a shell that exits with the status.
 */
function exitWithoutThreads({ isTool }: { readonly isTool: boolean }): void {
  const internals = process as unknown as { reallyExit(status: number): never };
  const { reallyExit } = internals;
  internals.reallyExit = (status) => {
    const isShortRun = isTool && process.uptime() < SHORT_RUN_SECONDS;
    if ((!isShortRun || isPoolBusy()) && canRun(SHELL)) {
      if (process.stdin.isRaw) process.stdin.setRawMode(false);
      for (const stream of [process.stdin, process.stdout, process.stderr]) keepBlocking(stream);
      // A shell complains of a working directory that is gone.
      process.chdir("/");
      process.execve?.(SHELL, [SHELL, "-c", `exit ${status & 0xff}`], {});
    }
    return reallyExit(status);
  };
}

/** Whether a look-up or a call on a file is under way, or has ended in this turn of the loop. */
export function isPoolBusy(): boolean {
  return process.getActiveResourcesInfo().some((kind) => /^(GetAddrInfo|FSReq)/.test(kind));
}

/** Node aborts if `execve` fails. */
function canRun(program: string): boolean {
  try {
    accessSync(program, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

/** Node makes a pipe or a terminal non-blocking for all who share it. Most programs fail on that. */
export function keepBlocking(stream: NodeJS.ReadStream | NodeJS.WriteStream): void {
  const { _handle: handle } = stream as { _handle?: { setBlocking(on: boolean): void } };
  handle?.setBlocking(true);
}

/** The kernel does not end process 1, as in a container, by a signal without a handler. */
function endFirst(signal: NodeJS.Signals): void {
  process.on(signal, () => {
    if (process.listenerCount(signal) === 1) process.exit(STATUS_SIGNALLED);
  });
}

/** Lets `ps`, `pidof` and `pgrep` show this program instead of Node and its flags. */
function showName(name: string): void {
  const line = [name, ...process.argv.slice(2)].join(" ");
  // `rawArgs` reads arguments that are no text from the command line of the process.
  if (!isExecutable() && !line.includes("\ufffd")) process.title = line;
  try {
    writeFileSync("/proc/self/comm", name);
  } catch {}
}

/** Which of SIGHUP and SIGINT to ignore: under nohup, or in the background of a shell. */
export function ignoredSignals(env: NodeJS.ProcessEnv): readonly NodeJS.Signals[] {
  return (env["QUORD_IGNORED"] ?? "").split(" ").slice(1) as NodeJS.Signals[];
}

/** What stands in for this process as the first of a container, if anything does. */
export function initOf(env: NodeJS.ProcessEnv): "shell" | "prelude" | undefined {
  return env["QUORD_INIT"] as "shell" | "prelude" | undefined;
}

/** What the parent process gave to this one, and what Node does not pass on to a program. */
export interface Inheritance {
  /** The soft limit of open files, as `ulimit` takes it. Node has raised it to the hard limit. */
  readonly filesMax: string | undefined;
  /** Those that Node has marked to be closed by `exec`: from 3 to the first gap from 16 on. */
  readonly descriptors: readonly number[];
  /** Of SIGHUP, SIGINT, SIGQUIT and SIGPIPE. */
  readonly ignored: readonly NodeJS.Signals[];
}

export function inheritanceOf(env: NodeJS.ProcessEnv): Inheritance {
  const words = (env["QUORD_INHERITED"] ?? "").split(" ").map((word) => word.split("="));
  const all = (kind: string): string[] => words.filter(([is]) => is === kind).map(([, v]) => v!);
  return {
    filesMax: all("files")[0],
    descriptors: all("fd").map(Number),
    ignored: [...ignoredSignals(env), ...(all("ignored") as NodeJS.Signals[])],
  };
}

const KEPT = "QUORD_KEPT_";
const OWN = new Set([
  "QUORD_CALLED",
  "QUORD_IGNORED",
  "QUORD_INHERITED",
  "QUORD_INIT",
  "UV_THREADPOOL_SIZE",
]);

/** The user's own environment, for programs that the user has quord start. */
export function userEnvironment(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return Object.fromEntries(
    Object.entries(env)
      .filter(([name]) => !("QUORD_CALLED" in env && OWN.has(name)))
      .map(([name, value]) => [name.startsWith(KEPT) ? name.slice(KEPT.length) : name, value]),
  );
}
