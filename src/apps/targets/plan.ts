/** Decides how a target must change. It reads and writes nothing, and yields to the event loop. */
import { eachInSlices } from "../../common/timers/index.ts";
import {
  ABSENT,
  assertKnown,
  type FileState,
  isAlready,
  isSamePermissions,
  type Permissions,
  type Present,
} from "./file-state.ts";
import type { Manifest, Own, Unstaged } from "./manifest.ts";
import { inTheWay } from "./patch.ts";
import {
  type Access,
  mayGive,
  NEW_FOLDER,
  type OldFile,
  permissionsOf,
  restorable,
} from "./permissions.ts";
import { pathOf, type Place } from "./place.ts";
import { parentOf, ROOT, type Tree, type TreeFile } from "./tree.ts";

export interface Change {
  readonly before: FileState;
  readonly after: FileState;
}

export interface Plan {
  readonly changes: ReadonlyMap<string, Change>;
  /** The old object if the manifest stays as it is. */
  readonly manifest: Manifest;
}

/** The target as it is. */
export interface Situation {
  readonly place: Place;
  readonly manifest: Manifest;
  /** Has all names of the manifest and of the wanted tree, and the folders above them. */
  readonly disk: ReadonlyMap<string, FileState>;
}

export interface Wish {
  readonly tree: Tree;
  /** Whether the tree may be taken back, so that `planUnstaging` needs what it replaces. */
  readonly isStaged: boolean;
  readonly access: Access;
}

/** Rejects if something that the agent must not remove stands in the way. */
export async function planTree(now: Situation, wish: Wish): Promise<Plan> {
  const planner = new Planner(now, wish);
  await eachInSlices(wish.tree.files, ([name, file]) => planner.wantFile(name, file));
  await eachInSlices([ROOT, ...wish.tree.folders], (name) => planner.wantFolder(name));
  await eachInSlices(now.manifest.own, ([name, own]) => planner.dropIfUnwanted(name, own));
  await eachInSlices(wish.tree.files, ([name]) => planner.rewriteIfTwinLeaves(name));
  return planner.plan;
}

/** Gives each name back what it had before the stage. */
export function planUnstaging({ manifest, disk }: Situation): Plan {
  const changes = new Map<string, Change>();
  const owned = new Map(manifest.own);
  for (const [name, { own, state: after }] of manifest.unstaged) {
    const before = disk.get(name)!;
    if (!isAlready(before, after)) changes.set(name, { before, after });
    if (own === undefined) owned.delete(name);
    else owned.set(name, own);
  }
  return { changes, manifest: { own: owned, unstaged: new Map() } };
}

class Planner {
  readonly #now: Situation;
  readonly #wish: Wish;
  readonly #changes = new Map<string, Change>();
  readonly #own = new Map<string, Own>();
  readonly #unstaged: Map<string, Unstaged>;
  /** The removed names in lower case. */
  readonly #leaving = new Set<string>();
  #isOwnChanged = false;

  constructor(now: Situation, wish: Wish) {
    this.#now = now;
    this.#wish = wish;
    this.#unstaged = new Map(wish.isStaged ? now.manifest.unstaged : []);
  }

  get plan(): Plan {
    const old = this.#now.manifest;
    const isSame = !this.#isOwnChanged && this.#unstaged.size === old.unstaged.size;
    const manifest = isSame ? old : { own: this.#own, unstaged: this.#unstaged };
    return { changes: this.#changes, manifest };
  }

  wantFile(name: string, { bytes, isExecutable }: TreeFile): void {
    this.wantFolder(parentOf(name));
    const { place, disk } = this.#now;
    const before = disk.get(name)!;
    assertKnown(before);
    if (before.kind === "other" || (before.kind === "folder" && place.fileName !== undefined))
      throw new Error(`${pathOf(place, name)} is not a regular file`);
    const old = this.#oldFile(name, { isExecutable });
    const permissions = permissionsOf({ name, isExecutable }, old, this.#wish.access);
    const own: Own = { kind: "file", permissions, isExecutable: isExecutable || undefined };
    this.#set(name, { kind: "file", permissions, bytes }, own);
  }

  wantFolder(name: string): void {
    if (this.#own.has(name)) return;
    if (name !== ROOT) this.wantFolder(parentOf(name));
    const { place, disk, manifest } = this.#now;
    const before = disk.get(name)!;
    const old = manifest.own.get(name);
    if (before.kind === "folder") {
      const isMade = old?.kind === "folder" ? old.isMade : undefined;
      return this.#set(name, before, { kind: "folder", permissions: before.permissions, isMade });
    }
    if (before.kind === "other") throw before.error ?? inTheWay(place, name);
    if (before.kind === "file" && old?.kind !== "file") throw inTheWay(place, name);
    const permissions = this.#remembered(name, "folder") ?? NEW_FOLDER;
    const own: Own = { kind: "folder", permissions, isMade: true };
    this.#set(name, { kind: "folder", permissions }, own);
  }

  /** What a stage has taken from somebody else comes back. Other names stay as they are. */
  dropIfUnwanted(name: string, own: Own): void {
    if (this.#own.has(name)) return;
    const before = this.#now.disk.get(name)!;
    assertKnown(before);
    const unstaged = this.#now.manifest.unstaged.get(name);
    const isRemovable = own.kind === "file" || own.isMade === true || this.#isBelowFile(name);
    if (before.kind !== own.kind || !isRemovable) return this.#set(name, before, undefined);
    this.#leaving.add(name.toLowerCase());
    this.#set(name, unstaged !== undefined && !unstaged.own ? unstaged.state : ABSENT, undefined);
  }

  /** If the file system ignores case, the removal of `A` also takes the file that is now `a`. */
  rewriteIfTwinLeaves(name: string): void {
    if (this.#leaving.size === 0 || this.#changes.has(name)) return;
    const state = this.#now.disk.get(name)!;
    if (this.#leaving.has(name.toLowerCase()))
      this.#changes.set(name, { before: state, after: state });
  }

  #set(name: string, after: FileState, own: Own | undefined): void {
    const before = this.#now.disk.get(name)!;
    const old = this.#now.manifest.own.get(name);
    const isChange = !isAlready(before, after);
    const isSameRole = isSameOwn(old, own);
    if (isChange) this.#changes.set(name, { before, after });
    if (own !== undefined) this.#own.set(name, own);
    if (!isSameRole || !isSamePermissions(old?.permissions, own?.permissions))
      this.#isOwnChanged = true;
    // The target's own folder stays when a stage is undone, since a program may watch or mount it.
    if (this.#wish.isStaged && (isChange || !isSameRole) && name !== ROOT)
      this.#unstaged.getOrInsert(name, { own: old, state: restorable(before) });
  }

  #oldFile(name: string, { isExecutable }: Pick<TreeFile, "isExecutable">): OldFile {
    const { manifest, disk } = this.#now;
    const { own, state = ABSENT } = manifest.unstaged.get(name) ?? {};
    const current = manifest.own.get(name);
    // A file that a stage has removed comes back with its earlier permissions.
    const wasExecutable = isExecutableOwn(current?.kind === "file" ? current : own);
    // When a stage has changed the executable bits and is undone, the exact mode comes back.
    const isUndone = wasExecutable !== isExecutable && isExecutableOwn(own) === isExecutable;
    if (isUndone && state.kind === "file") return { permissions: state.permissions, isExecutable };
    const before = disk.get(name)!;
    const found = before.kind === "file" ? before.permissions : this.#remembered(name, "file");
    const behindLink = before.kind === "link" ? mayGive(before.permissions) : undefined;
    return { permissions: found ?? behindLink, isExecutable: wasExecutable };
  }

  /** The permissions that a name had before a person or a stage removed it. */
  #remembered(name: string, kind: Present["kind"]): Permissions | undefined {
    const { manifest, disk } = this.#now;
    const before = disk.get(name)!;
    const own = manifest.own.get(name);
    const last = own !== undefined && before.kind === "absent" ? before.last : undefined;
    const known = [last, own, manifest.unstaged.get(name)?.state].find((it) => it?.kind === kind);
    return mayGive((known as Own | undefined)?.permissions);
  }

  #isBelowFile(name: string): boolean {
    const parent = parentOf(name);
    return name !== ROOT && (this.#wish.tree.files.has(parent) || this.#isBelowFile(parent));
  }
}

const isExecutableOwn = (own: Own | undefined): boolean =>
  own?.kind === "file" && own.isExecutable === true;

const isMadeOwn = (own: Own | undefined): boolean => own?.kind === "folder" && own.isMade === true;

/** Permissions do not count. */
function isSameOwn(a: Own | undefined, b: Own | undefined): boolean {
  const isSameKind = a?.kind === b?.kind;
  return isSameKind && isExecutableOwn(a) === isExecutableOwn(b) && isMadeOwn(a) === isMadeOwn(b);
}
