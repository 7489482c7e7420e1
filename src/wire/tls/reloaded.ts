import { statSync } from "node:fs";
import { systemErrorText } from "../../common/base/index.ts";
import type { Lines } from "../sockets/index.ts";

export interface ReloadedOptions<T> {
  readonly files: readonly string[];
  /** Reads the files, and throws if they are invalid. `isReload` is false for the first value. */
  readonly load: (occasion: { readonly isReload: boolean }) => T;
  /** Gets one line for each change of the files. */
  readonly lines?: Pick<Lines, "info" | "warn"> | undefined;
  /** Shortest time between two checks of the files. Without it each use costs a `stat` a file. */
  readonly checkEveryMs?: number;
}

/**
 * A value that is read from files, and read again at its first use after a file has changed. While
 * the files are missing, half written or wrong, the last good value stays in force.
 */
export class Reloaded<T extends object> {
  readonly #options: ReloadedOptions<T>;
  #value: T | undefined;
  /** The state of the files at the last attempt to load them. */
  #stamp = "";
  /** The last attempt ended with an error of the system, such as EMFILE, which may pass. */
  #mustRetry = false;
  #nextCheckMs = 0;

  constructor(options: ReloadedOptions<T>) {
    this.#options = options;
  }

  /** The newest good value. Throws the error of `load` as long as there has been no good value. */
  current(): T {
    const { files, load, checkEveryMs = 0 } = this.#options;
    const nowMs = performance.now();
    if (this.#value !== undefined && nowMs < this.#nextCheckMs) return this.#value;
    this.#nextCheckMs = nowMs + checkEveryMs;
    // The stamp is taken before the files are read, so that the next check sees a write in between.
    const stamp = files.map(stampOf).join();
    const hasChanged = stamp !== this.#stamp;
    this.#stamp = stamp;
    if (this.#value === undefined) this.#value = load({ isReload: false });
    else if (hasChanged || this.#mustRetry) this.#reload({ hasChanged });
    return this.#value;
  }

  #reload({ hasChanged }: { readonly hasChanged: boolean }): void {
    const { files, load, lines } = this.#options;
    try {
      this.#value = load({ isReload: true });
      this.#mustRetry = false;
      lines?.info("reloaded changed files", { files });
    } catch (error) {
      this.#mustRetry = (error as NodeJS.ErrnoException).syscall !== undefined;
      if (!hasChanged) return;
      const fields = { files, error: systemErrorText(error as Error) };
      lines?.warn("failed to reload changed files; their previous contents stay in force", fields);
    }
  }
}

/** A text that changes with the file. Links are followed: Kubernetes renews secrets by a link. */
function stampOf(file: string): string {
  try {
    const { ctimeMs, size, ino } = statSync(file);
    return `${ctimeMs} ${size} ${ino}`;
  } catch {
    return "unreadable";
  }
}
