/** Starts a user's program as its caller would have, as far as Node lets one. */
import { existsSync } from "node:fs";
import { isatty } from "node:tty";
import { isDeepStrictEqual } from "node:util";
import { quoteText } from "../../../common/base/index.ts";
import {
  Exit,
  inheritanceOf,
  initOf,
  keepBlocking,
  rawEnv,
  userEnvironment,
} from "../../../common/command-line/index.ts";
import type { Ctl } from "../ctl.ts";

export const SHELL = "/bin/sh";
/** As in shells. */
export const STATUS_CANNOT_RUN = 126;

/** Linux's bound for one variable, and macOS's for all. Node aborts if `execve` fails. */
const VARIABLE_BYTES_MAX = 128 * 1024;
const ALL_BYTES_MAX = 1024 * 1024;
/** The end of a string, and the pointer to it. */
const OVERHEAD_BYTES = 9;

const CREDENTIALS = new Set(["ETCDCTL_USER", "ETCDCTL_PASSWORD", "ETCDCTL_AUTH_JWT_TOKEN"]);

export interface Launch {
  readonly argv: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** The caller's open descriptors that only a child can get. */
  readonly descriptors: readonly number[];
  /** Whether the program can take the place of this process, and lose nothing by that. */
  readonly canReplace: boolean;
}

/**
 * The program gets `variables` on top of the caller's own, without quordctl's credentials. A shell
 * restores what Node has changed, finds the program, and becomes it. Throws `Exit`.
 */
export function launchOf(
  command: readonly string[],
  variables: ReadonlyMap<string, string>,
): Launch {
  const callers = Object.entries(userEnvironment(rawEnv(process.env)));
  const kept = callers.filter(([name]) => !CREDENTIALS.has(name));
  const env = Object.fromEntries([...kept, ...variables]) as Record<string, string>;
  check(command, env);
  const { descriptors, ignored, filesMax } = inheritanceOf(process.env);
  // dash drops variables such as `a.b`. Only a signal that must stay ignored is worth that.
  const hasOddNames = Object.keys(env).some((name) => !/^[A-Za-z_]\w*$/.test(name));
  if (!existsSync(SHELL) || (hasOddNames && ignored.length === 0))
    return { argv: command, env, descriptors, canReplace: false };
  const init = initOf(process.env);
  const script = [
    ...ignored.map((signal) => `trap '' ${signal.slice("SIG".length)}`),
    ...(filesMax === undefined ? [] : [`ulimit -S -n ${filesMax}`]),
    // systemd names the process that its sockets are meant for (sd_listen_fds(3)).
    ...(env["LISTEN_PID"] === String(init ? 1 : process.pid) ? ["LISTEN_PID=$$"] : []),
    'exec "$@"',
  ];
  const argv = [SHELL, "-c", script.join("; "), "quordctl", ...command];
  // The launcher as the init repeats the terminal's signals, and only a `Supervisor` drops repeats.
  const canReplace = descriptors.length === 0 && !(init === "shell" && hasTerminal());
  return { argv, env, descriptors, canReplace };
}

export const hasTerminal = (): boolean => [0, 1, 2].some(isatty);

/** `argv` is quordctl's whole line. Without `--`, flags behind the program do not reach it. */
export function warnOfTakenFlags(
  ctl: Ctl,
  argv: readonly string[],
  command: readonly string[],
): void {
  if (isDeepStrictEqual(argv.slice(-command.length), command)) return;
  const program = quoteText(command[0]!.toWellFormed());
  ctl.err(`quordctl: took options behind ${program} for its own; put -- before the program\n`);
}

/** Ends this process by making it the program. */
export function become({ argv, env }: Launch): never {
  keepBlocking(process.stderr);
  // Node ignores these two, and a program would inherit that. `execve` resets a handler.
  for (const signal of ["SIGPIPE", "SIGXFSZ"]) process.on(signal, () => {});
  return process.execve!(argv[0]!, argv, env);
}

function check(command: readonly string[], env: Launch["env"]): void {
  const strings = [
    ...command.map((text) => ({ text, what: `the argument ${quoteText(text.toWellFormed())}` })),
    ...Object.entries(env).map(([name, value]) => ({
      text: `${name}=${value}`,
      what: `the variable ${quoteText(name)}`,
    })),
  ];
  let total = 0;
  for (const { text, what } of strings) {
    const bytes = Buffer.byteLength(text);
    total += bytes + OVERHEAD_BYTES;
    if (!text.isWellFormed()) cannotRun(`${what} is not UTF-8, and would not arrive unchanged`);
    if (bytes >= VARIABLE_BYTES_MAX) cannotRun(`${what} has 128 KiB or more`);
  }
  if (total > ALL_BYTES_MAX) cannotRun("variables and arguments have more than 1 MiB together");
}

function cannotRun(why: string): never {
  throw new Exit(STATUS_CANNOT_RUN, why);
}
