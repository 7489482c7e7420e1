import { type Stats, statSync } from "node:fs";
import { stat } from "node:fs/promises";
import { after } from "../timers/index.ts";
import { type ReadFile, readFileInPool, readFileNow } from "./read-file.ts";

/** How long callers wait for one check. After that they go on with the contents that they have. */
export const CHECK_MS_MAX = 500;

type Found = Buffer | NodeJS.ErrnoException;

export interface FollowedFilesEvents {
  /**
   * Called after the files were read. `contents` throws for a file whose read failed. `hasChanged`
   * is false if this was only a retry after a transient error.
   */
  read(contents: ReadFile, context: { readonly hasChanged: boolean }): void;
  /** Called when a check of the files has not ended within `CHECK_MS_MAX`. */
  late?(): void;
}

/**
 * Files that a running program reads again when they change. The thread pool does that, one call at
 * a time, so a disk that hangs holds one thread and does not block the event loop.
 */
export class FollowedFiles {
  readonly #paths: readonly string[];
  readonly #events: FollowedFilesEvents;
  /** The state of the files when they were last read. */
  #stamp: string | undefined;
  /** Whether the last read failed with an error that may be transient: any but ENOENT. */
  #mustRetry = false;
  /** Resolves when the check under way has ended, or is late. */
  #checking: Promise<void> | undefined;

  constructor(paths: readonly string[], events: FollowedFilesEvents) {
    this.#paths = paths;
    this.#events = events;
  }

  /** Reads synchronously, for the start of a program that cannot run without the files. */
  readFirst(): void {
    const stamp = this.#paths.map((path) => stampOf(statNow(path))).join();
    const found = new Map<string, Found>();
    for (const path of this.#paths) {
      try {
        found.set(path, readFileNow(path));
      } catch (error) {
        found.set(path, error as Error);
      }
    }
    this.#take(stamp, found);
  }

  /**
   * Checks the files, and reads them again if they have changed. Resolves when every change before
   * this call has been read, or else after 1 s at the latest. While an earlier check is overdue, it
   * resolves at once without checking. Never rejects.
   */
  async refresh(): Promise<void> {
    // A check that is under way may have looked before the change.
    if (this.#checking !== undefined) await this.#checking;
    await (this.#checking ??= this.#begin());
  }

  #begin(): Promise<void> {
    return new Promise((resolve) => {
      const timer = after(CHECK_MS_MAX, () => {
        this.#events.late?.();
        resolve();
      });
      void this.#check().finally(() => {
        timer.stop();
        this.#checking = undefined;
        resolve();
      });
    });
  }

  async #check(): Promise<void> {
    // The stamp is taken before the files are read, so that the next check sees a write in between.
    const stamps: string[] = [];
    for (const path of this.#paths) stamps.push(stampOf(await stat(path).catch(() => undefined)));
    if (stamps.join() === this.#stamp && !this.#mustRetry) return;
    const found = new Map<string, Found>();
    for (const path of this.#paths)
      found.set(path, await readFileInPool(path).catch((error) => error));
    this.#take(stamps.join(), found);
  }

  #take(stamp: string, found: ReadonlyMap<string, Found>): void {
    const hasChanged = stamp !== this.#stamp;
    this.#stamp = stamp;
    this.#mustRetry = [...found.values()].some((one) => "code" in one && one.code !== "ENOENT");
    const contents: ReadFile = (path) => {
      const one = found.get(path)!;
      if (Buffer.isBuffer(one)) return one;
      throw Object.assign(one, { path });
    };
    this.#events.read(contents, { hasChanged });
  }
}

function statNow(path: string): Stats | undefined {
  try {
    return statSync(path);
  } catch {
    return undefined;
  }
}

/**
 * A text that changes when the file does. Symbolic links are followed, because Kubernetes renews a
 * secret by replacing a link.
 */
function stampOf(stats: Stats | undefined): string {
  return stats === undefined ? "unreadable" : `${stats.ctimeMs} ${stats.size} ${stats.ino}`;
}
