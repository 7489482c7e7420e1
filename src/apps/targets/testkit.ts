/** A target in a directory of its own, and trees written as plain objects. */
import * as fs from "node:fs";
import { dirname, join } from "node:path";
import { freshDir } from "../../../test/lib/processes.ts";
import { type Check, TargetGroup } from "./group.ts";
import type { TargetSpec } from "./place.ts";
import type { Replacement } from "./target.ts";
import type { Tree } from "./tree.ts";

/**
 * Texts by name. A text that begins with `#!` is executable, `-> X` is a link to X, and a name that
 * ends in a slash is an empty folder.
 */
export type Listing = Record<string, string>;

export function treeOf(listing: Listing): Tree {
  const files = Object.entries(listing)
    .filter(([name]) => !name.endsWith("/"))
    .map(([name, text]) => [name, fileOf(text)] as const);
  const folders = Object.keys(listing).filter((name) => name.endsWith("/"));
  return { files: new Map(files), folders: folders.map((name) => name.slice(0, -1)) };
}

const fileOf = (text: string) => ({
  bytes: Buffer.from(text),
  isExecutable: text.startsWith("#!"),
});

/** A file whose executable bit does not go with its text has ` (wrong mode)` after the text. */
export function listingOf(root: string, folder = ""): Listing {
  const entries = fs.readdirSync(join(root, folder), { withFileTypes: true });
  const listing: Listing = entries.length === 0 && folder !== "" ? { [folder]: "" } : {};
  for (const entry of entries) {
    const name = folder + entry.name;
    const path = join(root, name);
    if (entry.isDirectory()) Object.assign(listing, listingOf(root, `${name}/`));
    else if (entry.isSymbolicLink()) listing[name] = `-> ${fs.readlinkSync(path)}`;
    else {
      const text = fs.readFileSync(path, "utf8");
      const isRight = text.startsWith("#!") === ((fs.statSync(path).mode & 0o100) !== 0);
      listing[name] = isRight ? text : `${text} (wrong mode)`;
    }
  }
  return listing;
}

export function writeListing(root: string, listing: Listing): void {
  for (const [name, text] of Object.entries(listing)) {
    const path = join(root, name);
    fs.mkdirSync(name.endsWith("/") ? path : dirname(path), { recursive: true });
    if (text.startsWith("-> ")) fs.symlinkSync(text.slice(3), path);
    else if (!name.endsWith("/"))
      fs.writeFileSync(path, text, { mode: text.startsWith("#!") ? 0o755 : 0o644 });
  }
}

/** The folder `etc/out`, or the single file `etc/out/app.conf`, and its agent. */
export class Disk {
  readonly dir = freshDir();
  readonly out = join(this.dir, "etc", "out");
  readonly spec: TargetSpec;
  group: TargetGroup;

  constructor(before: Listing = {}, spec: Partial<TargetSpec> = {}) {
    const { isFolder = true } = spec;
    const path = isFolder ? this.out : join(this.out, "app.conf");
    const stateDir = join(this.dir, "state");
    this.spec = { path, isFolder, access: { modes: [] }, noticesEdits: true, stateDir, ...spec };
    this.group = new TargetGroup([this.spec], undefined);
    fs.mkdirSync(this.out, { recursive: true });
    writeListing(this.out, before);
  }

  get target() {
    return this.group.targets[0]!;
  }

  get listing(): Listing {
    return listingOf(this.out);
  }

  async restart(): Promise<void> {
    this.group = new TargetGroup([this.spec], undefined);
    await this.group.recover();
  }

  /** Resolves with whether the program needs a reload. */
  async put(listing: Listing, how: { isStaged?: boolean; check?: Check } = {}): Promise<boolean> {
    await this.group.recover();
    const replacement = await this.target.plan(treeOf(listing), { isStaged: !!how.isStaged });
    return this.#carryOut(replacement, how.check);
  }

  async unstage(): Promise<boolean> {
    await this.group.recover();
    const replacement = await this.target.planUnstaging();
    return replacement !== undefined && this.#carryOut(replacement, undefined);
  }

  modeOf(name: string): number {
    return fs.statSync(join(this.out, name)).mode & 0o7777;
  }

  async #carryOut(replacement: Replacement, check: Check | undefined): Promise<boolean> {
    if (replacement.isDue)
      await this.group.replace([replacement], { checkOf: () => check, needsReload: true });
    await this.target.accept(replacement);
    return replacement.isDue;
  }
}
