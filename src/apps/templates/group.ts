/** Entries that change together: their readings become trees, and the trees go to their targets. */
import { isDeepStrictEqual } from "node:util";
import { systemErrorText } from "../../common/base/index.ts";
import { withoutSecrets } from "../language/index.ts";
import { runCommand } from "../shared/index.ts";
import {
  type Check,
  type Claim,
  DiskError,
  type Drift,
  firstDifference,
  type Replacement,
  type Target,
  TargetGroup,
  type Tree,
} from "../targets/index.ts";
import type { Reading } from "./inputs.ts";
import { isFolder, type LoadedTemplate, markOf } from "./options.ts";

const CHECK_TIMEOUT_MS = 30_000;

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

/** An entry whose `reload` is pending. */
export interface Located {
  readonly loaded: LoadedTemplate;
}

export type Change = Located & Replacement;

/** The tree for one entry, and what tells its keys from others with the same values. */
export interface Rendering {
  readonly loaded: LoadedTemplate;
  readonly tree: Tree;
  readonly origin: unknown;
}

/** What the groups of one batch have in common. */
export interface Shared {
  /** The secrets in each template's `files`. They are masked in the logged output of commands. */
  readonly secrets: Map<LoadedTemplate, string[]>;
  /** Aborting it kills a running `check`. */
  readonly signal: AbortSignal | undefined;
}

/** The members are as `groupsOf` finds them. Methods reject with `TargetError`. */
export class Group {
  readonly members: readonly LoadedTemplate[];
  readonly #shared: Shared;
  readonly #disk: TargetGroup;
  #lastAccepted: readonly Rendering[] | undefined;

  constructor(members: readonly LoadedTemplate[], shared: Shared) {
    const specs = members.map(({ target }) => target);
    this.members = members;
    this.#shared = shared;
    this.#disk = new TargetGroup(specs, shared.signal);
  }

  get isHung(): boolean {
    return this.#disk.isHung;
  }

  /** Renders each member whose reading is `ready`, and gives its rendering or its error. */
  async render(readings: readonly Reading[]): Promise<(Rendering | TargetError)[]> {
    const results: (Rendering | TargetError)[] = [];
    for (const [i, reading] of readings.entries()) {
      const loaded = this.members[i]!;
      if (reading.kind !== "ready") continue;
      this.#shared.secrets.set(loaded, Object.values(reading.snapshot.local["files"] ?? {}));
      // A folder's errors have only names, and a template's may have values.
      const shown = isFolder(loaded.options) ? undefined : NOT_RENDERED;
      const origin = [reading.keys.states, reading.demand?.assignment];
      const result = await loaded.template.make(reading.snapshot).then(
        (tree): Rendering => ({ loaded, tree, origin }),
        (error: Error) => new TargetError(loaded, systemErrorText(error), shown),
      );
      results.push(result);
    }
    return results;
  }

  /**
   * Whether a file was edited by somebody else, and nothing else has changed. Such an edit stays,
   * or a mere new connection would restart the program at a time that nobody has chosen.
   */
  async keepsEdit(renderings: readonly Rendering[]): Promise<boolean> {
    const last = this.#lastAccepted;
    if (last?.length !== renderings.length || !this.members.some((it) => it.options.report))
      return false;
    if (!renderings.every((one, i) => isSameRendering(one, last[i]!))) return false;
    for (const loaded of this.members) await this.inspect(loaded);
    const drifts = this.#disk.targets.flatMap(({ drift }) => drift ?? []);
    return drifts.length > 0 && drifts.every(({ kind }) => kind === "edited");
  }

  /** Lets the next write replace an edited file, even if no key has changed. */
  dropEdits(): void {
    this.#lastAccepted = undefined;
  }

  /** Puts the old files back if a replacement has stopped halfway. */
  recover(): Promise<void> {
    return this.#blamed(this.#disk.recover());
  }

  /** Replaces the files of all changes or of none, after their checks. */
  replace(changes: readonly Change[]): Promise<void> {
    const checkOf = (target: Target): Check | undefined => {
      const loaded = this.#memberOf(target);
      return loaded.options.check && ((path, base) => this.#check(loaded, path, base));
    };
    const needsReload = this.members[0]!.options.reload !== undefined;
    return this.#blamed(this.#disk.replace(changes, { checkOf, needsReload }));
  }

  /** Call this when the disk has what was planned. Files that were restored have no `renderings`. */
  async accept(planned: readonly Change[], renderings?: readonly Rendering[]): Promise<void> {
    this.#lastAccepted = renderings;
    for (const change of planned) await this.use(change.loaded, (it) => it.accept(change));
  }

  driftOf(loaded: LoadedTemplate): Drift | undefined {
    return this.#targetOf(loaded).drift;
  }

  /** Looks whether a member's files exist and, with `report`, whether they have their bytes. */
  inspect(loaded: LoadedTemplate): Promise<void> {
    return this.use(loaded, (target) => target.inspect());
  }

  /**
   * Whether a member's files have the accepted bytes now. It runs beside any other call, so that a
   * slow `check` delays no answer. A replacement in progress makes it false.
   */
  isIntact(loaded: LoadedTemplate): Promise<boolean> {
    return this.#targetOf(loaded)
      .isIntact()
      .catch(() => false);
  }

  /** Renews the claim to a member's file, in turn with the other calls on the disk. */
  renew(claim: Claim): Promise<void> {
    return this.use(this.members[0]!, () => claim.renew());
  }

  /**
   * The entries whose marker says that a `reload` is pending, or why that is unknown. Rejects if no
   * `reload` may run now.
   */
  async awaitingReload(): Promise<Located[] | TargetError> {
    if (this.members[0]!.options.reload === undefined) return [];
    try {
      await this.recover();
      const files: Located[] = [];
      for (const loaded of this.members)
        if (await this.use(loaded, ({ state }) => state.has("reload"))) files.push({ loaded });
      return files;
    } catch (error) {
      if (this.#disk.isHalfReplaced || this.#shared.signal?.aborted) throw error;
      // An unreadable folder fails this group's writes, and must not hold back other groups.
      return error as TargetError;
    }
  }

  /** Records that the program has these files. Those of other groups are left out. */
  async noteReloaded(files: readonly Located[]): Promise<void> {
    for (const { loaded } of files.filter((it) => this.members.includes(it.loaded)))
      await this.use(loaded, ({ state }) => state.remove("reload"));
  }

  /** Runs a call on a member's target, in turn with the other calls on the disk. */
  use<T>(loaded: LoadedTemplate, call: (target: Target) => Promise<T>): Promise<T> {
    return this.#blamed(this.#disk.use(this.#targetOf(loaded), call));
  }

  /** Resolves with the error if the command fails, but rejects with it after an abort. */
  async #check(
    loaded: LoadedTemplate,
    path: string,
    base: string,
  ): Promise<TargetError | undefined> {
    const { check, timeoutMs = CHECK_TIMEOUT_MS, cwd } = loaded.options;
    const { secrets, signal } = this.#shared;
    const command = check!.map((text) => text.split(markOf(loaded.options)).join(path));
    const { failure, output } = await runCommand(command, { timeoutMs, cwd, signal });
    if (failure === undefined) return undefined;
    // The copy is gone when a person reads this, and its random name would make each error new.
    const named = output.split(path).join(loaded.options.target).replaceAll(base, "");
    const said = withoutSecrets(named, [...secrets.values()].flat());
    const reason = `check: ${failure}`;
    const error = new TargetError(loaded, `${reason}${said && `: ${said}`}`, { reason });
    if (signal?.aborted) throw error;
    return error;
  }

  #targetOf(loaded: LoadedTemplate): Target {
    return this.#disk.targets[this.members.indexOf(loaded)]!;
  }

  #memberOf(target: Target): LoadedTemplate {
    return this.members[this.#disk.targets.indexOf(target)]!;
  }

  #blamed<T>(work: Promise<T>): Promise<T> {
    return work.catch((error: Error) => {
      if (!(error instanceof DiskError)) throw error;
      throw new TargetError(this.#memberOf(error.target), error.message);
    });
  }
}

function isSameRendering(a: Rendering, b: Rendering): boolean {
  const isSameSource = a.loaded === b.loaded && isDeepStrictEqual(a.origin, b.origin);
  return isSameSource && firstDifference(a.tree, b.tree) === undefined;
}
