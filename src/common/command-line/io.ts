import { realpathSync } from "node:fs";
import { isPoolBusy } from "./launched.ts";
import { Descriptor, type Output } from "./output.ts";

/** The program's input and outputs, which tests replace. */
export interface Io {
  readonly stdin: NodeJS.ReadableStream;
  readonly stdout: Output;
  readonly stderr: Output;
}

/** The `main` of a program. Returns the exit status; the output may not be written yet. */
export type Main = (argv: readonly string[], env: NodeJS.ProcessEnv, io: Io) => Promise<number>;

/** Calls `runMain` if Node was started with this file as its script. */
export async function runIfMain(file: string, main: Main, argv: readonly string[]): Promise<void> {
  if (process.argv[1] !== undefined && isFile(process.argv[1], file)) await runMain(main, argv);
}

/** Runs a program. Ends the process when all output is written, even if sockets are still open. */
export async function runMain(main: Main, argv: readonly string[]): Promise<void> {
  // If Node runs out of work before `main` has returned, something went wrong, so the exit status
  // is 1.
  process.exitCode = 1;
  const io = processIo();
  const status = await main(argv, process.env, io);
  // A file call that has just ended still counts as busy for one turn. If the thread pool is busy,
  // `exitWithoutThreads` in launched.ts takes the slower exit through a shell.
  if (isPoolBusy()) await new Promise(setImmediate);
  await Promise.all([io.stdout.flushed(), io.stderr.flushed()]);
  process.exit(status);
}

/** The standard input and outputs of this process. */
export function processIo(): Io & Record<"stdout" | "stderr", Descriptor> {
  return {
    stdout: new Descriptor(1),
    stderr: new Descriptor(2),
    get stdin() {
      return process.stdin;
    },
  };
}

function isFile(path: string, file: string): boolean {
  try {
    return realpathSync(path) === file;
  } catch {
    return false;
  }
}
