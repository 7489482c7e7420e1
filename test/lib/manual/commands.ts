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

/** An `sh` block, and the first `text` block before the next one. */
export interface GuideStep {
  readonly command: string;
  /** Empty if the page shows no output. */
  readonly output: string;
}

/** Like `Commands`, but each block comes with the output that the page shows for it. */
export type GuideSteps = <Name extends string>(
  heading: string,
  names: readonly Name[],
) => Record<Name, GuideStep>;

/** The steps of a piece of Markdown. Neither a command nor its output ends with a newline. */
export function stepsIn(markdown: string): GuideStep[] {
  const blocks = [...markdown.matchAll(/^```(sh|text)\n(.*?)\n```/gms)];
  return blocks.flatMap(([, language, command = ""], i) => {
    const [, nextLanguage, next = ""] = blocks[i + 1] ?? [];
    return language === "sh" ? [{ command, output: nextLanguage === "text" ? next : "" }] : [];
  });
}

export function guideSteps(page: string): GuideSteps {
  const sections = readFileSync(join(ROOT, page), "utf8").split(/^## |(?<![^])# /m);
  return <Name extends string>(heading: string, names: readonly Name[]) => {
    const section = sections.find((text) => text.startsWith(`${heading}\n`)) ?? "";
    const steps = stepsIn(section);
    assert.equal(steps.length, names.length, `the commands under "${heading}"`);
    return Object.fromEntries(names.map((name, i) => [name, steps[i]])) as Record<Name, GuideStep>;
  };
}

export function guideCommands(page: string): Commands {
  const stepsOf = guideSteps(page);
  return <Name extends string>(heading: string, names: readonly Name[]) => {
    const steps = stepsOf(heading, names);
    const commands = names.map((name) => [name, steps[name].command]);
    return Object.fromEntries(commands) as Record<Name, string>;
  };
}
