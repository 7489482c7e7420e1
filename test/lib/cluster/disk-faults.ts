/** Faults of the disk of a running process, which strace injects into its system calls. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { endWithUs, freshDir } from "../processes.ts";

export const WRITES = "pwrite64,pwritev,pwritev2";
export const SYNCS = "fsync,fdatasync,sync_file_range";

/** Longer than any test waits. */
const HANG_MS = 3_600_000;

/**
 * Ends a fault, so that delayed system calls continue. It may be called twice, and after the
 * process has ended.
 */
export type Heal = () => Promise<void>;

export interface Injection {
  /** Names of system calls, with commas between them. */
  readonly calls: string;
  /** What strace does to each of them, in the words of its option `inject`: `error=EIO:when=3`. */
  readonly effect: string;
  /** Only calls on these files are hit. By default, all are. */
  readonly paths?: readonly string[] | undefined;
  /** The file to which strace writes a line for each of these calls. */
  readonly record?: string;
}

/** Resolves when the fault is in force for all threads. Rejects if strace cannot attach. */
export async function inject(pid: number, injection: Injection): Promise<Heal> {
  const { calls, effect, paths = [], record = "/dev/null" } = injection;
  const options = ["-f", "-o", record, "-e", `trace=${calls}`, "-e", `inject=${calls}:${effect}`];
  options.push(...paths.flatMap((path) => ["-P", path]));
  const strace = spawn("strace", [...options, "-p", `${pid}`], {
    stdio: ["ignore", "ignore", "pipe"],
  });
  endWithUs(strace);
  const closed = once(strace, "close");
  const [said] = (await Promise.race([once(strace.stderr, "data"), closed])) as [unknown];
  if (!`${said}`.includes("attached")) throw new Error(`strace: ${said}`);
  return async () => {
    strace.kill("SIGINT");
    await closed;
  };
}

/**
 * Delays each write and each sync of these files, or of all, by `delayMs`. Healing rejects if no
 * call was delayed, because a program that the fault has missed would pass any check.
 */
export async function slowDisk(
  pid: number,
  delayMs: number,
  paths?: readonly string[],
): Promise<Heal> {
  const record = join(freshDir(), "calls");
  const heal = await inject(pid, { ...delayOf(delayMs), paths, record });
  return async () => {
    await heal();
    if (/write|sync/.test(readFileSync(record, "latin1"))) return;
    throw new Error(`the slow disk has delayed no call of process ${pid}`);
  };
}

/** No write and no sync of a file returns until the disk is healed. Reads go on. */
export function hangDisk(pid: number): Promise<Heal> {
  return inject(pid, delayOf(HANG_MS));
}

/** No read of a file at an offset returns until the disk is healed. Writes go on. */
export function hangReads(pid: number): Promise<Heal> {
  return inject(pid, { ...delayOf(HANG_MS), calls: "pread64" });
}

function delayOf(ms: number): Injection {
  return { calls: `${WRITES},${SYNCS}`, effect: `delay_enter=${ms}ms` };
}
