/** Reads folders so that they can be compared: names, bytes, executable bits and links. */
import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { existsSync, lstatSync, readdirSync, readFileSync, readlinkSync, statSync } from "node:fs";
import { join } from "node:path";

/**
 * What stands at each path within a folder: `folder`, `file DIGEST`, `executable DIGEST` or
 * `link to PATH`. The digest is that of the bytes.
 */
export type Tree = ReadonlyMap<string, string>;

const DIGEST_CHARS = 16;

/** A folder as it is, with its links as links. A missing folder is empty. */
export function readTree(folder: string): Tree {
  return new Map(existsSync(folder) ? entriesOf(folder, "", lstatSync) : []);
}

/** What a deployment of a checkout must bring: links are followed, and `.git` is left out. */
export function readCheckout(folder: string): Tree {
  const entries = [...entriesOf(folder, "", statSync)];
  return new Map(entries.filter(([path]) => path.split("/")[0] !== ".git"));
}

/** The tree of a target that had `before`, and has got `checkout`. Files without a key stay. */
export function deployedOver(before: Tree, checkout: Tree): Tree {
  return new Map([...before, ...checkout]);
}

/** One line for each path at which the trees differ. */
export function differencesOf(trees: { readonly found: Tree; readonly wanted: Tree }): string[] {
  const { found, wanted } = trees;
  return [...new Set([...found.keys(), ...wanted.keys()])]
    .filter((path) => found.get(path) !== wanted.get(path))
    .toSorted()
    .map((path) => {
      const has = found.get(path) ?? "nothing";
      return `${JSON.stringify(path)}: ${has} in place of ${wanted.get(path) ?? "nothing"}`;
    });
}

export function assertTree(folder: string, wanted: Tree): void {
  const differences = differencesOf({ found: readTree(folder), wanted });
  assert.ok(differences.length === 0, [`${folder} differs:`, ...differences].join("\n  "));
}

function* entriesOf(
  root: string,
  folder: string,
  stat: typeof statSync,
): Generator<[string, string]> {
  for (const name of readdirSync(join(root, folder))) {
    const path = join(folder, name);
    const stats = stat(join(root, path));
    if (stats.isSymbolicLink()) {
      yield [path, `link to ${readlinkSync(join(root, path))}`];
    } else if (stats.isDirectory()) {
      yield [path, "folder"];
      yield* entriesOf(root, path, stat);
    } else {
      // Git looks only at the owner's bit.
      const kind = stats.mode & 0o100 ? "executable" : "file";
      const digest = hash("sha256", readFileSync(join(root, path))).slice(0, DIGEST_CHARS);
      yield [path, `${kind} ${digest}`];
    }
  }
}
