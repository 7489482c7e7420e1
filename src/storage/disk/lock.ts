import { spawn } from "node:child_process";
import { constants } from "node:fs";
import { errnoText } from "../../common/base/index.ts";
import { system, takePipeLock } from "../../common/system/index.ts";
import { after } from "../../common/timers/index.ts";
import type { FileIo } from "./file-io.ts";

/** The data directory cannot be locked: another process uses it, or locking does not work. */
export class LockError extends Error {}

/**
 * A command waits for no lock, but a busy or throttled machine may need many seconds to start it.
 * The limit is for machines on which the command hangs.
 */
const FLOCK_TIMEOUT_MS = 120_000;
/** The exit code of a command when another process has the lock. */
const HELD = 1;

/** 6 is LOCK_EX | LOCK_NB. */
const PERL_FLOCK = `open(F, "<&=3") && flock(F, 6) or exit($!{EWOULDBLOCK} ? ${HELD} : 2)`;

/**
 * Commands that call flock on descriptor 3. The first that starts is used. Linux comes with
 * `flock`, from util-linux or BusyBox, though the PATH may lack it. macOS comes with Perl, whose
 * `-T` ignores the user's PERL5OPT and PERL5LIB.
 */
const FLOCK_COMMANDS = [
  ["flock", "-xn", "3"],
  ["/usr/bin/flock", "-xn", "3"],
  ["/bin/flock", "-xn", "3"],
  ["/usr/bin/perl", "-T", "-e", PERL_FLOCK],
] as const;
const NO_COMMAND = "this system has neither flock nor Perl; install util-linux or BusyBox";

/**
 * Locks an open file or directory until `nodeFileIo` closes the descriptor, or the process ends.
 * Except on Windows, this is the lock that bbolt uses, so quord and etcd cannot use `directory` at
 * the same time. Throws LockError at once when the file is locked.
 */
export async function lockFile(fd: number, directory: string): Promise<void> {
  const problem = await (system.hasFlock ? flock(fd) : takePipeLock(fd)).then(
    (isTaken) => (isTaken ? undefined : "another process is using it"),
    errnoText,
  );
  if (problem === undefined) return;
  throw new LockError(`cannot lock the data directory ${directory}: ${problem}`);
}

/**
 * Opens a file and locks it. A defragmentation or a leader's snapshot replaces the file, and so
 * releases the lock of the old one. If that happens between the two steps, both are repeated for
 * the new file. Rejects with the errors of `io.open` and of `lock`.
 */
export async function openLocked(
  io: FileIo,
  path: string,
  flags: number,
  lock: (fd: number) => Promise<void>,
): Promise<number> {
  const inode = async (file: string | number) => io.inode?.(file).catch(() => undefined);
  const before = await inode(path);
  const fd = await io.open(path, flags, 0o600);
  try {
    await lock(fd);
  } catch (error) {
    await io.close(fd);
    throw error;
  }
  // Some file systems renumber a file that is not open, and others number a descriptor differently.
  const now = await inode(path);
  if (before === undefined || now === before || now === (await inode(fd))) return fd;
  await io.close(fd);
  return openLocked(io, path, flags & ~constants.O_CREAT, lock);
}

/**
 * Resolves to whether it got the lock. Node has no flock call: a child process locks the inherited
 * descriptor, and the lock stays with the open file.
 */
async function flock(fd: number): Promise<boolean> {
  let problem: unknown = new Error(NO_COMMAND);
  for (const [program, ...args] of FLOCK_COMMANDS) {
    try {
      return await runOn(fd, program, args);
    } catch (cause) {
      const { code } = cause as NodeJS.ErrnoException;
      if (code === "EAGAIN")
        throw new Error(`the limit of tasks leaves none for the command ${program}`, { cause });
      // One folder of the PATH that this user may not enter turns ENOENT into EACCES.
      if (code === "EACCES") problem = cause;
      else if (code !== "ENOENT") throw cause;
    }
  }
  throw problem;
}

function runOn(fd: number, program: string, args: readonly string[]): Promise<boolean> {
  return new Promise((resolve, reject) => {
    // The child's three standard streams are our standard error. "ignore" would open /dev/null,
    // which a chroot may lack.
    const child = spawn(program, args, { stdio: [2, 2, 2, fd] });
    const timer = after(FLOCK_TIMEOUT_MS, () => {
      child.kill("SIGKILL");
      reject(new Error(`the command ${program} has not ended within ${FLOCK_TIMEOUT_MS / 1000} s`));
    });
    child.on("close", () => timer.stop());
    child.on("error", reject);
    child.on("exit", (code, signal) => {
      if (code === 0 || code === HELD) resolve(code === 0);
      else reject(new Error(`${program} ended with ${code ?? signal}`));
    });
  });
}
