/** The commands of docs/guides/moving.md, as they are written there. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../lib/binaries.ts";

const SECTIONS = readFileSync(join(ROOT, "docs/guides/moving.md"), "utf8").split(/^## /m);

export const PREPARE = commands("Prepare", ["backup", "preflight"]);
export const IN_PLACE = commands("In place", ["quord", "wait", "etcd"]);
export const BY_NEW_MEMBERS = commands("By new members", [
  "add",
  "quord",
  "promote",
  "remove",
  "etcd",
]);
export const FINISH = commands("Finish", ["quord"]);

/** Gives the blocks of a section names, in their order. */
function commands<Name extends string>(
  heading: string,
  names: readonly Name[],
): Record<Name, string> {
  const section = SECTIONS.find((text) => text.startsWith(`${heading}\n`)) ?? "";
  const blocks = [...section.matchAll(/^```sh\n(.*?)\n```/gms)];
  assert.equal(blocks.length, names.length, `the commands under "${heading}"`);
  return Object.fromEntries(names.map((name, i) => [name, blocks[i]![1]])) as Record<Name, string>;
}
