/**
 * Targets that change all or not at all. One rule makes that true across a crash:
 *
 *   No name changes unless a target of the group has the marker `undo`, and the patches that undo
 *   all changes were stored before the first marker. The removal of the last one is the commit.
 */
import { isDeepStrictEqual } from "node:util";
import { systemErrorText } from "../../common/base/index.ts";
import type { Install } from "./patch.ts";
import type { TargetSpec } from "./place.ts";
import { type Replacement, Target } from "./target.ts";

/** The disk counts as hung if one step on one file takes longer than this. */
const HUNG_MS = 5_000;
/** A step on a folder syncs each of its new files. */
const FOLDER_HUNG_MS = 60_000;

/**
 * The running work on each path. Hung work can outlive a reload of the agent. New work waits for it
 * here, or the old work's rename could later replace the newer file.
 */
const underWay = new Map<string, Promise<unknown>>();

/** A step on a target has failed. The message is for the user. */
export class DiskError extends Error {
  readonly target: Target;

  constructor(target: Target, message: string) {
    super(message);
    this.target = target;
  }
}

/**
 * Tests the copy of a new file or folder, and resolves with the error if it refuses the copy.
 * `base` is as in `CheckCopy`.
 */
export type Check = (path: string, base: string) => Promise<Error | undefined>;

export interface ReplaceOptions {
  /** Undefined for a target without a check. */
  checkOf(target: Target): Check | undefined;
  /** Whether the replaced targets get the marker `reload`. */
  readonly needsReload: boolean;
}

/** Methods reject with `DiskError`, and run one at a time. */
export class TargetGroup {
  readonly targets: readonly Target[];
  /** True while some files are new, and the old ones could not be put back. */
  isHalfReplaced = false;
  readonly #signal: AbortSignal | undefined;
  /** `tried` means that the first recovery has failed, so nobody knows which files are in use. */
  #phase: "new" | "tried" | "open" = "new";
  /** When the current wait for the disk began, by `performance.now()`; otherwise Infinity. */
  #waitingSince = Infinity;
  /**
   * The last attempt in which a check has failed even with the group's other new files in place. If
   * the same attempt fails its check in the same way again, no file is renamed for it.
   */
  #refused: unknown;

  /** After `signal` has aborted, no further call begins. */
  constructor(specs: readonly TargetSpec[], signal: AbortSignal | undefined) {
    this.targets = specs.map((spec) => new Target(spec));
    this.#signal = signal;
  }

  get isHung(): boolean {
    const hasFolder = this.targets.some(({ spec }) => spec.isFolder);
    return performance.now() - this.#waitingSince > (hasFolder ? FOLDER_HUNG_MS : HUNG_MS);
  }

  /** Runs a call on one target, in turn with all other calls. */
  use<T>(target: Target, call: (target: Target) => Promise<T>): Promise<T> {
    return this.#serially(() => this.#step(target, call(target)));
  }

  /** Puts the old files back if a replacement has stopped halfway. Call this before any write. */
  recover(): Promise<void> {
    return this.#serially(async () => {
      if (this.#phase === "open") return this.#recover([]);
      const isFirst = this.#phase === "new";
      this.#phase = "tried";
      await this.#eachTarget((target) => target.open());
      await this.#recover([]);
      if (isFirst) await this.#eachTarget((target) => target.start());
      this.#phase = "open";
    });
  }

  /** Replaces all targets or none. Also rejects with the error of a check. */
  replace(replacements: readonly Replacement[], options: ReplaceOptions): Promise<void> {
    return this.#serially(async () => {
      try {
        await this.#checkAndInstall(replacements, options);
      } finally {
        await this.#recover(replacements);
      }
    });
  }

  /**
   * All checks run before the first rename. A check may read other files of the group, as nginx
   * reads its includes. So a failed check runs again once the files that passed are in place.
   */
  async #checkAndInstall(all: readonly Replacement[], options: ReplaceOptions): Promise<void> {
    for (let left = all; left.length > 0;) {
      const failures = await this.#check(left, options);
      const passed = left.filter((one) => !failures.has(one));
      const [failure] = failures.values();
      const attempt = failure && [failure.message, ...all.map(({ changes }) => changes)];
      if (failure && (passed.length === 0 || isDeepStrictEqual(attempt, this.#refused))) {
        if (left !== all) this.#refused = attempt;
        throw failure;
      }
      if (left === all) {
        await this.#each(all, (one) => one.target.saveUndo(one));
        // Each target has its own, since the group may have other members after a restart.
        await this.#each(all, ({ target }) => target.state.mark("undo"));
      }
      const installs = new Map<Replacement, Install>();
      for (const one of passed)
        installs.set(one, await this.#step(one.target, one.target.prepare(one)));
      // The marker is synced before the last renames, so a crash cannot lose the pending reload.
      // It comes after the writes, or a full disk would restart the program for nothing.
      if (failure === undefined && options.needsReload)
        await this.#each(all, ({ target }) => target.state.mark("reload"));
      await this.#each(passed, (one) => installs.get(one)!());
      left = [...failures.keys()];
    }
    await this.#each(all, ({ target }) => target.state.remove("undo"));
  }

  async #check(
    replacements: readonly Replacement[],
    { checkOf }: ReplaceOptions,
  ): Promise<Map<Replacement, Error>> {
    const failures = new Map<Replacement, Error>();
    for (const one of replacements) {
      const check = one.isRestored ? undefined : checkOf(one.target);
      if (check === undefined) continue;
      const copy = await this.#step(one.target, one.target.copyForCheck(one));
      this.#waitingSince = Infinity;
      const failure = await check(copy.path, copy.base).finally(() =>
        this.#step(one.target, copy.remove()),
      );
      if (failure !== undefined) failures.set(one, failure);
    }
    return failures;
  }

  async #recover(installed: readonly Replacement[]): Promise<void> {
    const marks = await this.#eachTarget(({ state }) => state.has("undo"));
    this.isHalfReplaced = marks.includes(true);
    if (this.isHalfReplaced) {
      await this.#eachTarget((target) => target.undo());
      this.isHalfReplaced = false;
      await this.#eachTarget(({ state }) => state.remove("undo"));
    }
    await this.#eachTarget((target) => target.settle(installed.find((it) => it.target === target)));
  }

  async #eachTarget<T>(work: (target: Target) => Promise<T>): Promise<T[]> {
    const results: T[] = [];
    for (const target of this.targets) results.push(await this.#step(target, work(target)));
    return results;
  }

  async #each(
    all: readonly Replacement[],
    work: (one: Replacement) => Promise<void>,
  ): Promise<void> {
    for (const one of all) await this.#step(one.target, work(one));
  }

  #step<T>(target: Target, work: Promise<T>): Promise<T> {
    this.#waitingSince = performance.now();
    return work.catch((error: Error) => {
      throw new DiskError(target, systemErrorText(error));
    });
  }

  async #serially<T>(work: () => Promise<T>): Promise<T> {
    const paths = this.targets.map(({ spec }) => spec.path);
    const busy = (): Promise<unknown>[] => paths.flatMap((path) => underWay.get(path) ?? []);
    this.#waitingSince = performance.now();
    while (busy().length > 0) await Promise.allSettled(busy());
    try {
      if (this.#signal?.aborted) throw new DiskError(this.targets[0]!, "canceled");
      const done = work().finally(() => paths.forEach((path) => underWay.delete(path)));
      for (const path of paths) underWay.set(path, done);
      return await done;
    } finally {
      this.#waitingSince = Infinity;
    }
  }
}
