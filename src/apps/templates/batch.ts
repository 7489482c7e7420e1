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
import { isBack, showKeys, unstagedRenderings, withOnlyStaged } from "./unstaging.ts";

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

  /** Aborting `signal` kills a running `check` or `reload` command. */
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

  /** Runs `reload` once for these files, if there are any. Rejects with `TargetError`. */
  async reload(files: readonly Located[]): Promise<void> {
    if (files.length > 0) await this.groupOf(files[0]!.loaded).reload(files);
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
  const error = lack ?? results.values().find((it) => it instanceof TargetError);
  const made = [...results.values()].filter((it): it is Rendering => !(it instanceof TargetError));
  if (error) return unstage(group, { readings, made, error }, how);
  const changes = (await group.keepsEdit(made)) ? [] : await write(group, made, how);
  const onlyStaged = readings.some(isStagedReading) ? await withOnlyStaged(group) : [];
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
  const earlier = await unstagedRenderings(group);
  const changes = earlier.length > 0 ? await write(group, earlier, how) : [];
  if (await isBack(group, readings, made)) return { kind: "done", changes, onlyStaged: [] };
  return { kind: "failed", error, changes };
}

async function write(
  group: Group,
  renderings: readonly Rendering[],
  how: UpdateOptions,
): Promise<Change[]> {
  const found = await group.changesFor(renderings);
  const changes = found.filter(({ isBookkeeping }) => !isBookkeeping);
  if (how.isDryRun) return changes;
  if (changes.length > 0) {
    how.onReplace?.(changes);
    await group.replace(changes);
  }
  const bookkeeping = found.filter(({ isBookkeeping }) => isBookkeeping);
  await group.accept(renderings, bookkeeping);
  return changes;
}
