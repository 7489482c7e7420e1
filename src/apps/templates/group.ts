import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { systemErrorText } from "../../common/base/index.ts";
import { withoutSecrets } from "../language/index.ts";
import { runCommand } from "../shared/index.ts";
import { firstDifference } from "./contents.ts";
import { hasMark, type Mark, mark, removeAll, unmark } from "./disk/calls.ts";
import type { Claim } from "./disk/claim.ts";
import type { Contents, Replacement, Wanted } from "./disk/target.ts";
import { isStagedReading, type Reading } from "./inputs.ts";
import { isFolder, type LoadedTemplate, markOf } from "./options.ts";

/** By default, systemd gives a unit 90 s to stop, and then 90 s to start. */
export const TIMEOUT_MS = { check: 30_000, reload: 180_000 };
/** The disk counts as hung if one step on one file takes longer than this. */
const HUNG_MS = 5000;
/** A step on a folder syncs each of its new files. */
const FOLDER_HUNG_MS = 60_000;

/**
 * The running work on each target. Hung work can outlive a reload of the agent. New work waits for
 * it here, or the old work's rename could later replace the newer file.
 */
const underWay = new Map<string, Promise<unknown>>();

type Public = { readonly reason: string | undefined };

const NOT_RENDERED: Public = { reason: "the template cannot be rendered" };

/** Why a group has failed, in words for the user, and at which of its files. */
export class TargetError extends Error {
  readonly target: string;
  /** The cause for a report, without values and the output of commands. An outage has none. */
  readonly reason: string | undefined;

  constructor({ options }: LoadedTemplate, cause: string, { reason }: Public = { reason: cause }) {
    super(cause);
    this.target = options.target;
    this.reason = reason;
  }
}

/** A command was killed at its timeout. What it has begun, such as a restart, may still go on. */
export class CommandTimeout extends TargetError {}

/** An entry, and the path beside which its markers lie. */
export interface Located {
  readonly loaded: LoadedTemplate;
  readonly path: string;
}

export type Change = Located & Replacement & Pick<Wanted, "isRestored">;

/** The contents for one entry, and what tells their keys from others with the same values. */
export interface Rendering extends Omit<Wanted, "isForced"> {
  readonly loaded: LoadedTemplate;
  readonly origin: unknown;
}

/** How the disk differs from what the agent has left there. `path` is the first such file. */
export type Drift =
  { readonly kind: "missing" } | { readonly kind: "edited"; readonly path: string };

/** What the groups of one batch have in common. */
export interface Shared {
  /** The secrets in each template's `files`. They are masked in the logged output of commands. */
  readonly secrets: Map<LoadedTemplate, string[]>;
  /** Aborting it kills a running `check` or `reload` command. */
  readonly signal: AbortSignal | undefined;
}

/**
 * Files that change all or not at all, as `groupsOf` finds them. Methods reject with `TargetError`.
 * One call runs at a time, except `isIntact`.
 */
export class Group {
  readonly members: readonly LoadedTemplate[];
  readonly #signal: AbortSignal | undefined;
  /** When the current wait for the disk began, by `performance.now()`; otherwise Infinity. */
  #waitingSince = Infinity;
  /**
   * The last attempt in which a check has failed even with the group's other new files in place. If
   * the same attempt fails its check in the same way again, no file is renamed for it.
   */
  #refused: { readonly files: unknown; readonly cause: string } | undefined;
  readonly #secrets: Shared["secrets"];
  /** True while some files are new, and the old ones could not be put back. */
  #isHalfReplaced = false;
  /**
   * For each entry with `report`, the contents that the first `recover` has left, and later those
   * of the last `accept`. Other contents need a `check` and a `reload` before they are reported,
   * even if somebody has already written them to the disk. Undefined for a folder that is new to
   * the agent: files that already match their keys need no reload.
   */
  readonly #accepted = new Map<LoadedTemplate, Contents | undefined>();
  #lastAccepted: readonly Rendering[] | undefined;
  /** For accepted contents, that of the files when `inspect` last found those contents in them. */
  readonly #fingerprints = new WeakMap<Contents, string | undefined>();
  /** As of the last `inspect`. */
  readonly #drifts = new Map<LoadedTemplate, Drift>();

  constructor(members: readonly LoadedTemplate[], { secrets, signal }: Shared) {
    this.#secrets = secrets;
    this.members = members;
    this.#signal = signal;
  }

  get isHung(): boolean {
    const hasFolder = this.members.some(({ options }) => isFolder(options));
    return performance.now() - this.#waitingSince > (hasFolder ? FOLDER_HUNG_MS : HUNG_MS);
  }

  /**
   * Renders each member whose reading is `ready`, and gives its rendering or its error. If one of
   * them is staged, all count as staged.
   */
  async render(
    readings: readonly Reading[],
  ): Promise<Map<LoadedTemplate, Rendering | TargetError>> {
    const results = new Map<LoadedTemplate, Rendering | TargetError>();
    const isStaged = readings.some(isStagedReading);
    for (const [i, reading] of readings.entries()) {
      const loaded = this.members[i]!;
      if (reading.kind !== "ready") continue;
      this.#secrets.set(loaded, Object.values(reading.snapshot.local["files"] ?? {}));
      // A folder's errors have only names, and a template's may have values.
      const shown = isFolder(loaded.options) ? undefined : NOT_RENDERED;
      const origin = [reading.keys.states, reading.demand?.assignment];
      const result = await blame(loaded, loaded.template.make(reading.snapshot), shown).then(
        (contents): Rendering => ({ loaded, contents, isStaged, isRestored: false, origin }),
        (error: TargetError) => error,
      );
      results.set(loaded, result);
    }
    return results;
  }

  /**
   * Whether a file was edited by somebody else, and nothing else has changed. Such an edit stays,
   * or a mere new connection would restart the program at a time that nobody has chosen.
   */
  async keepsEdit(renderings: readonly Rendering[]): Promise<boolean> {
    if (this.#accepted.size === 0) return false;
    if (!isDeepStrictEqual(renderings, this.#lastAccepted)) return false;
    for (const loaded of this.members) await this.inspect(loaded);
    const drifts = [...this.#drifts.values()];
    return drifts.length > 0 && drifts.every(({ kind }) => kind === "edited");
  }

  /** Lets the next write replace an edited file, even if no key has changed. */
  dropEdits(): void {
    this.#lastAccepted = undefined;
  }

  /** Resolves with the targets that differ from their renderings, and writes none. */
  async changesFor(renderings: readonly Rendering[]): Promise<Change[]> {
    const changes: Change[] = [];
    for (const { loaded, contents, isStaged, isRestored } of renderings) {
      const accepted = this.#accepted.get(loaded);
      const isForced = accepted !== undefined && firstDifference(accepted, contents) !== undefined;
      const wanted: Wanted = { contents, isStaged, isRestored, isForced };
      const replacement = await this.#serially(() =>
        this.#step(loaded, loaded.target.replacementFor(wanted)),
      );
      if (replacement !== undefined) changes.push({ ...replacement, loaded, isRestored });
    }
    return changes;
  }

  /** Replaces all files or none. If the process dies in between, the next `recover` undoes it. */
  replace(changes: readonly Change[]): Promise<void> {
    return this.#serially(async () => {
      try {
        await this.#checkAndRename(changes);
      } finally {
        await this.#recover();
        await this.#each(changes, ({ next }) => removeAll(next));
      }
    });
  }

  /** Call this when the disk has the renderings. It also writes the changes in `bookkeeping`. */
  async accept(renderings: readonly Rendering[], bookkeeping: readonly Change[]): Promise<void> {
    this.#lastAccepted = renderings;
    for (const { loaded, contents } of renderings) {
      this.#drifts.delete(loaded);
      if (loaded.options.report) this.#accepted.set(loaded, contents);
    }
    const unstaged = renderings.filter(({ isStaged }) => !isStaged);
    await this.#serially(async () => {
      await this.#each(bookkeeping, (change) => change.install());
      await this.#each(unstaged, async ({ loaded }) => loaded.target.dropUnstaged?.());
    });
  }

  /** Puts the old files back if a replacement has stopped halfway. */
  async recover(): Promise<void> {
    await this.#serially(async () => {
      const unseen = this.members.filter((it) => it.options.report && !this.#accepted.has(it));
      // If the first recovery fails, no bytes are known to be in force.
      for (const loaded of unseen) this.#accepted.set(loaded, new Map());
      await this.#recover();
      for (const loaded of unseen) this.#accepted.set(loaded, await this.#read(loaded));
    });
  }

  driftOf(loaded: LoadedTemplate): Drift | undefined {
    return this.#drifts.get(loaded);
  }

  /** Looks whether a member's files exist and, with `report`, whether they have their bytes. */
  inspect(loaded: LoadedTemplate): Promise<void> {
    return this.#serially(async () => {
      const drift = await this.#findDrift(loaded);
      if (drift === undefined) this.#drifts.delete(loaded);
      else this.#drifts.set(loaded, drift);
    });
  }

  /**
   * Whether a member's files have the accepted bytes now. It may run beside any other call, so that
   * a slow `reload` delays no answer. A replacement in progress makes it false.
   */
  async isIntact(loaded: LoadedTemplate): Promise<boolean> {
    const found = await loaded.target.read().catch(() => undefined);
    const accepted = this.#accepted.get(loaded);
    return !!found && !!accepted && firstDifference(accepted, found) === undefined;
  }

  /** Renews the claim to a member's file, in turn with the other calls on the disk. */
  renew(claim: Claim): Promise<void> {
    return this.#serially(() => claim.renew());
  }

  /**
   * The files whose marker says that a `reload` is pending, or why that is unknown. Rejects if no
   * `reload` may run now.
   */
  async awaitingReload(): Promise<Located[] | TargetError> {
    if (this.members[0]!.options.reload === undefined) return [];
    try {
      return await this.#serially(async () => this.#marked(await this.#recover(), "reload"));
    } catch (error) {
      if (this.#isHalfReplaced || this.#signal?.aborted) throw error;
      // An unreadable folder fails this group's writes, and must not hold back other groups.
      return error as TargetError;
    }
  }

  /** Runs `reload` for files of this group, and of others that have the same command. */
  reload(files: readonly Located[]): Promise<void> {
    return this.#serially(async () => {
      const failure = await this.#run("reload", files, files[0]!.loaded.options.reload!);
      if (failure !== undefined) throw failure;
      await this.#each(files, ({ path }) => unmark(path, "reload"));
    });
  }

  /** Records that a `reload` which has timed out has had its effect all the same. */
  noteReloaded(files: readonly Located[]): Promise<void> {
    return this.#serially(async () => {
      await this.#each(files, ({ path }) => unmark(path, "reload"));
    });
  }

  async #findDrift(loaded: LoadedTemplate): Promise<Drift | undefined> {
    const accepted = this.#accepted.get(loaded);
    const fingerprint = accepted && (await this.#step(loaded, loaded.target.fingerprint(accepted)));
    if (fingerprint && fingerprint === this.#fingerprints.get(accepted!)) return undefined;
    const found = accepted && (await this.#read(loaded));
    const name = accepted && found && firstDifference(accepted, found);
    if (name === undefined && found !== undefined && found.size > 0) {
      this.#fingerprints.set(accepted!, fingerprint);
      return undefined;
    }
    if (await this.#step(loaded, loaded.target.isMissing())) return { kind: "missing" };
    if (name === undefined) return undefined;
    return { kind: "edited", path: join(loaded.options.target, name) };
  }

  /** What cannot be read counts as different. The next write names the cause. */
  #read(loaded: LoadedTemplate): Promise<Contents | undefined> {
    return this.#step(loaded, loaded.target.read()).catch(() => new Map());
  }

  /**
   * All checks run before the first rename. A check may read other files of the group, as nginx
   * reads its includes. So a failed check runs again once the files that passed are in place.
   */
  async #checkAndRename(changes: readonly Change[]): Promise<void> {
    const first = changes[0]!;
    for (let left = changes; left.length > 0;) {
      // The copy of a folder is made anew, since a file that has passed may lie in that folder.
      await this.#each(left, (change) => change.prepare());
      const failures = new Map<Change, TargetError>();
      for (const change of left) {
        const { loaded, next, isRestored } = change;
        // What was in place before a stage needs no check, and may be no file at all.
        if (isRestored) continue;
        const check = loaded.options.check?.map((text) =>
          text.split(markOf(loaded.options)).join(next),
        );
        const failure = check && (await this.#run("check", [change], check));
        if (failure !== undefined) failures.set(change, failure);
      }
      const passed = left.filter((change) => !failures.has(change));
      const [failure] = failures.values();
      const attempt = failure && {
        files: changes.map(({ files }) => files),
        cause: failure.message,
      };
      if (failure && (passed.length === 0 || isDeepStrictEqual(attempt, this.#refused))) {
        if (left !== changes) this.#refused = attempt;
        throw failure;
      }
      if (left === changes && (changes.length > 1 || !first.isAtomic)) {
        await this.#each(changes, (change) => change.keepOld());
        await this.#step(first.loaded, mark(first.path, "undo"));
      }
      // The marker is synced before the rename, so a crash cannot lose the pending reload.
      if (failure === undefined && first.loaded.options.reload !== undefined) {
        await this.#each(changes, ({ path }) => mark(path, "reload"));
      }
      await this.#each(passed, (change) => change.install());
      left = [...failures.keys()];
    }
    await this.#step(first.loaded, unmark(first.path, "undo"));
  }

  /**
   * Puts the old files back if an `undo` marker shows an unfinished replacement, and deletes the
   * copies of the old files. Resolves with all files of the group.
   */
  async #recover(): Promise<Located[]> {
    const all: Located[] = [];
    for (const loaded of this.members)
      all.push({ loaded, path: await this.#step(loaded, loaded.target.locate()) });
    const marked = await this.#marked(all, "undo");
    this.#isHalfReplaced = marked.length > 0;
    if (this.#isHalfReplaced)
      await this.#each(all, ({ loaded, path }) => loaded.target.restoreOld(path));
    this.#isHalfReplaced = false;
    await this.#each(marked, ({ path }) => unmark(path, "undo"));
    await this.#each(all, ({ loaded, path }) => loaded.target.dropOld(path));
    return all;
  }

  async #marked(all: readonly Located[], name: Mark): Promise<Located[]> {
    const has = await this.#each(all, ({ path }) => hasMark(path, name));
    return all.filter((_, i) => has[i]);
  }

  /**
   * Runs a command for some files, with the longest of their timeouts. Resolves with the error if
   * the command fails, but rejects with it if the group's signal has aborted.
   */
  async #run(
    name: keyof typeof TIMEOUT_MS,
    files: readonly Located[],
    command: readonly string[],
  ): Promise<TargetError | undefined> {
    const { loaded } = files[0]!;
    const timeoutMs = Math.max(
      ...files.map((it) => it.loaded.options.timeoutMs ?? TIMEOUT_MS[name]),
    );
    const options = { timeoutMs, cwd: loaded.options.cwd, signal: this.#signal };
    this.#waitingSince = Infinity;
    const { failure, output } = await runCommand(command, options);
    if (failure === undefined) return undefined;
    const said = withoutSecrets(output, [...this.#secrets.values()].flat());
    const reason = `${name}: ${failure}`;
    const Failure = failure.startsWith("timed out") ? CommandTimeout : TargetError;
    const error = new Failure(loaded, `${reason}${said && `: ${said}`}`, { reason });
    if (this.#signal?.aborted) throw error;
    return error;
  }

  async #each<T extends Pick<Located, "loaded">, R>(
    files: readonly T[],
    work: (one: T) => Promise<R>,
  ): Promise<R[]> {
    const results: R[] = [];
    for (const one of files) results.push(await this.#step(one.loaded, work(one)));
    return results;
  }

  #step<T>(loaded: LoadedTemplate, work: Promise<T>): Promise<T> {
    this.#waitingSince = performance.now();
    return blame(loaded, work);
  }

  async #serially<T>(work: () => Promise<T>): Promise<T> {
    const targets = this.members.map(({ options }) => options.target);
    const busy = (): Promise<unknown>[] => targets.flatMap((target) => underWay.get(target) ?? []);
    this.#waitingSince = performance.now();
    while (busy().length > 0) await Promise.allSettled(busy());
    try {
      if (this.#signal?.aborted) throw new TargetError(this.members[0]!, "canceled");
      const done = work().finally(() => targets.forEach((target) => underWay.delete(target)));
      for (const target of targets) underWay.set(target, done);
      return await done;
    } finally {
      this.#waitingSince = Infinity;
    }
  }
}

export function blame<T>(loaded: LoadedTemplate, work: Promise<T>, shown?: Public): Promise<T> {
  return work.catch((error: Error) => {
    throw new TargetError(loaded, systemErrorText(error), shown);
  });
}
