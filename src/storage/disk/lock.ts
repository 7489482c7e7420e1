import { spawn } from "node:child_process";
import { errnoText } from "../../common/base/index.ts";
import { after } from "../../common/timers/index.ts";

/**
 * The data directory cannot be locked: another process uses it, or the command `flock` does not
 * work.
 */
export class LockError extends Error {}

/**
 * `flock -n` waits for no lock, but a busy or throttled machine may need many seconds to start it.
 * The limit is for machines on which the command hangs.
 */
const FLOCK_TIMEOUT_MS = 120_000;
/** Exit code of `flock -n` when another process has the lock. */
const HELD = 1;

/**
 * Locks an open database file with flock until the descriptor is closed or the process ends. bbolt
 * uses the same lock, so quord and etcd cannot use `directory` at the same time. Node has no flock
 * call: a child process locks the inherited descriptor, and the lock stays with the open file.
 * Throws LockError at once when the file is locked.
 */
export function lockFile(fd: number, directory: string): Promise<void> {
  return new Promise((resolve, reject) => {
    const fail = (why: string) =>
      reject(new LockError(`cannot lock the data directory ${directory}: ${why}`));
    const child = spawn("flock", ["-xn", "3"], {
      // The child's three standard streams are our standard error. "ignore" would open /dev/null,
      // which a chroot may lack.
      stdio: [2, 2, 2, fd],
    });
    const timer = after(FLOCK_TIMEOUT_MS, () => {
      child.kill("SIGKILL");
      fail(`the command flock has not ended within ${FLOCK_TIMEOUT_MS / 1000} s`);
    });
    child.on("close", () => timer.stop());
    child.on("error", (error: NodeJS.ErrnoException) => {
      if (error.code === "EAGAIN") fail("the limit of tasks leaves none for the command flock");
      else if (error.code !== "ENOENT") fail(errnoText(error));
      else fail("the command flock is missing; install util-linux (Linux) or flock (Homebrew)");
    });
    child.on("exit", (code, signal) => {
      if (code === 0) resolve();
      else if (code === HELD) fail("another process is using it");
      else fail(`flock ended with ${code ?? signal}`);
    });
  });
}
