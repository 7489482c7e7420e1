import { runCommand } from "../shared/index.ts";

/** By default, systemd gives a unit 90 s to stop, and then 90 s to start. */
export const RELOAD_TIMEOUT_MS = 180_000;

/** How a file is given to its program. All files of one program have the same command. */
export interface ReloadSettings {
  /** The name of the file, for the log. */
  readonly target: string;
  readonly reload?: readonly string[] | undefined;
  /** The time for one run of `reload`. Default: 3 min. */
  readonly timeoutMs?: number | undefined;
  /** Default: the working directory of this process. */
  readonly cwd?: string | undefined;
}

export interface ReloadOptions {
  /** Aborting it kills the command. */
  readonly signal?: AbortSignal | undefined;
  /** Takes the secrets out of the command's output. */
  masked(output: string): string;
}

/** Why a program has not got its files. */
export interface Failure {
  /** The first of those files. */
  readonly target: string;
  /** For the log, such as `reload: exit status 1: unknown directive`. */
  readonly message: string;
  /** For a report, without the output of a command. An outage has none. */
  readonly reason: string | undefined;
  /** The command was killed at its timeout. What it has begun, such as a restart, may go on. */
  readonly isTimeout?: boolean;
}

/**
 * Runs `reload` once for some files of one program, with the longest of their timeouts. Never
 * rejects. Resolves without a value if the command has succeeded, or if there are no files.
 */
export async function runReload(
  files: readonly ReloadSettings[],
  { signal, masked }: ReloadOptions,
): Promise<Failure | undefined> {
  if (files[0]?.reload === undefined) return undefined;
  const { target, reload, cwd } = files[0];
  const timeoutMs = Math.max(...files.map((file) => file.timeoutMs ?? RELOAD_TIMEOUT_MS));
  const { failure, output } = await runCommand(reload, { timeoutMs, cwd, signal });
  if (failure === undefined) return undefined;
  const reason = `reload: ${failure}`;
  const message = output === "" ? reason : `${reason}: ${masked(output)}`;
  return { target, message, reason, isTimeout: failure.startsWith("timed out") };
}
