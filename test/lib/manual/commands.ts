/** The commands of a page of the manual, as they are written there. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../binaries.ts";

/**
 * Returns the `sh` blocks of a section, keyed by `names` in their order. Throws if the numbers of
 * blocks and names differ.
 */
export type Commands = <Name extends string>(
  heading: string,
  names: readonly Name[],
) => Record<Name, string>;

export function guideCommands(page: string): Commands {
  const sections = readFileSync(join(ROOT, page), "utf8").split(/^## |(?<![^])# /m);
  return <Name extends string>(heading: string, names: readonly Name[]) => {
    const section = sections.find((text) => text.startsWith(`${heading}\n`)) ?? "";
    const blocks = [...section.matchAll(/^```sh\n(.*?)\n```/gms)];
    assert.equal(blocks.length, names.length, `the commands under "${heading}"`);
    return Object.fromEntries(names.map((name, i) => [name, blocks[i]![1]])) as Record<
      Name,
      string
    >;
  };
}
