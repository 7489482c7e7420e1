import { withoutSecrets } from "../language/index.ts";
import {
  type Change,
  Group,
  type Located,
  type Rendering,
  type Shared,
  TargetError,
} from "./group.ts";
import { readableSecrets } from "./files.ts";
import { groupsOf } from "./grouping.ts";
import { isStagedReading, type Reading } from "./inputs.ts";
import type { LoadedTemplate } from "./options.ts";
import { isBack, showKeys, unstagingOf, withOnlyStaged } from "./unstaging.ts";

/** What has become of one group in an update. */
export type Outcome =
  | {
      readonly kind: "done";
      readonly changes: readonly Change[];
      /** The members that have staged files, and had no files before. */
      readonly onlyStaged: readonly LoadedTemplate[];
    }
  | { readonly kind: "waiting" }
  /** Its `changes` have only taken staged files back. */
  | { readonly kind: "failed"; readonly error: TargetError; readonly changes: readonly Change[] };

export type Readings = ReadonlyMap<LoadedTemplate, Reading>;

interface UpdateOptions {
  readonly isDryRun?: boolean;
  /** No later update follows, so the exit status tells of a reload that has failed. */
  readonly isOnce?: boolean;
  /** Called before a group's new files are checked and put in place. */
  readonly onReplace?: (changes: readonly Change[]) => void;
}

/**
 * The templates with one `reload`. They are written in one pass and then reloaded once, but each of
 * their groups succeeds or fails by itself. One call runs at a time.
 */
export class Batch {
  readonly groups: readonly Group[];
  readonly #secrets: Shared["secrets"] = new Map();

  /** Aborting `signal` kills a running `check`. */
  constructor(members: readonly LoadedTemplate[], signal?: AbortSignal) {
    const shared: Shared = { secrets: this.#secrets, signal };
    this.groups = groupsOf(members).map((group) => new Group(group, shared));
  }

  /** Brings each group up to date, or in a dry run only finds its changes. Never rejects. */
  async update(readings: Readings, how: UpdateOptions): Promise<Map<Group, Outcome>> {
    // A command may run before the first rendering, as for a file that is taken back.
    for (const loaded of readings.keys()) {
      const { files } = loaded.options;
      if (files && !this.#secrets.has(loaded))
        this.#secrets.set(loaded, await readableSecrets(files));
    }
    const outcomes = new Map<Group, Outcome>();
    // A set's loop also visits what is added during it.
    const left = new Set(this.groups);
    for (const group of left) {
      left.delete(group);
      const outcome = await update(group, readings, how).catch(
        (error: TargetError): Outcome => ({ kind: "failed", error, changes: [] }),
      );
      outcomes.set(group, outcome);
      if (how.isDryRun || outcome.kind !== "done" || outcome.changes.length === 0) continue;
      // A check may read the files of another group, so it gets another try when those change.
      for (const [other, { kind }] of outcomes) if (kind === "failed") left.add(other);
    }
    return outcomes;
  }

  /**
   * The files whose marker says that a `reload` is pending. Rejects with `TargetError` if none may
   * run now. A group whose markers cannot be read goes to `onUnknown`.
   */
  async awaitingReload(onUnknown?: (group: Group, error: TargetError) => void): Promise<Located[]> {
    const files: Located[] = [];
    for (const group of this.groups) {
      const awaiting = await group.awaitingReload();
      if (awaiting instanceof TargetError) onUnknown?.(group, awaiting);
      else files.push(...awaiting);
    }
    return files;
  }

  /** Records that the program has these files. Rejects with `TargetError`. */
  async noteReloaded(files: readonly Located[]): Promise<void> {
    for (const group of this.groups) await group.noteReloaded(files);
  }

  /** Masks the secrets of the templates' `files` in the output of a command. */
  masked(output: string): string {
    return withoutSecrets(output, [...this.#secrets.values()].flat());
  }

  groupOf(loaded: LoadedTemplate): Group {
    return this.groups.find(({ members }) => members.includes(loaded))!;
  }
}

async function update(group: Group, all: Readings, how: UpdateOptions): Promise<Outcome> {
  if (!how.isDryRun) await group.recover();
  const readings = group.members.map((loaded) => all.get(loaded)!);
  const lack = lackOf(group, readings);
  if (!lack && readings.some(({ kind }) => kind === "waiting")) return { kind: "waiting" };
  if (lack && !showKeys(readings)) throw lack;
  const results = await group.render(readings);
  const error = lack ?? results.find((it) => it instanceof TargetError);
  const made = results.filter((it): it is Rendering => !(it instanceof TargetError));
  if (error) return unstage(group, { readings, made, error }, how);
  // If one file of a group is staged, all count as staged.
  const isStaged = readings.some(isStagedReading);
  const isKept = await group.keepsEdit(made);
  const planned = isKept ? [] : await plan(group, made, { ...how, isStaged });
  const changes = await write(group, { planned, made }, how);
  const onlyStaged = isStaged ? await withOnlyStaged(group) : [];
  return { kind: "done", changes, onlyStaged };
}

function lackOf({ members }: Group, readings: readonly Reading[]): TargetError | undefined {
  for (const [i, reading] of readings.entries()) {
    if (reading.kind !== "lacking") continue;
    const reason = reading.isOutage ? undefined : reading.cause;
    return new TargetError(members[i]!, reading.cause, { reason });
  }
  return undefined;
}

/** Why a group's readings give no files, and what could be made all the same. */
interface Attempt {
  readonly readings: readonly Reading[];
  readonly made: readonly Rendering[];
  readonly error: TargetError;
}

async function unstage(
  group: Group,
  { readings, made, error }: Attempt,
  how: UpdateOptions,
): Promise<Outcome> {
  if (!showKeys(readings)) throw error;
  const changes = await write(group, { planned: await unstagingOf(group) }, how);
  if (await isBack(group, readings, made)) return { kind: "done", changes, onlyStaged: [] };
  return { kind: "failed", error, changes };
}

async function plan(
  group: Group,
  renderings: readonly Rendering[],
  { isStaged, isOnce }: UpdateOptions & { readonly isStaged: boolean },
): Promise<Change[]> {
  const planned: Change[] = [];
  for (const { loaded, tree } of renderings) {
    const replacement = await group.use(loaded, (target) => target.plan(tree, { isStaged }));
    const isInDoubt = !isOnce && (await group.use(loaded, (it) => it.mayHaveLostReload()));
    planned.push({ ...replacement, loaded, isDue: replacement.isDue || isInDoubt });
  }
  return planned;
}

/** Resolves with the changes that the program has to be told of. */
async function write(
  group: Group,
  { planned, made }: { readonly planned: readonly Change[]; readonly made?: readonly Rendering[] },
  how: UpdateOptions,
): Promise<Change[]> {
  const changes = planned.filter(({ isDue }) => isDue);
  if (how.isDryRun || planned.length === 0) return changes;
  if (changes.length > 0) {
    how.onReplace?.(changes);
    await group.replace(changes);
  }
  await group.accept(planned, made);
  return changes;
}
