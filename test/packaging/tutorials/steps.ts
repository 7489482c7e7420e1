/** Turns a tutorial into steps, and compares what a step has printed with what the page shows. */
import type { Block } from "../package/readme.ts";

export interface Step {
  readonly code: string;
  /** The `text` block after the commands. Without such a block, the commands must print nothing. */
  readonly shown: string;
}

export function stepsOf(blocks: readonly Block[]): Step[] {
  return blocks.flatMap(({ language, code }, i) => {
    const next = blocks[i + 1];
    return language === "sh" ? [{ code, shown: next?.language === "text" ? next.code : "" }] : [];
  });
}

/** What differs from run to run. Revision 2 is kept, because the reader types that number. */
const VARYING: readonly RegExp[] = [
  /(?<=took = )\S+/g,
  /\b[0-9a-f]{13,16}\b/g,
  /\d{4}-\d\d-\d\d \d\d:\d\d:\S+ [+-]\d\d:\d\d/g,
  /(?<=revision |--to )(?!2\b)\d+/gi,
  /(?<="revision":)\d+/g,
  /(?<=runs 3\.5\.)\d+/g,
  /(?<= )\/\S*(?=\/(web\d|m1\.data))/g,
  /^bash: line \d+: +\d+ (Killed|Terminated) .*\n/gm,
];

/** Answers of several members, and DNS records, come in any order. */
const UNORDERED = /is healthy|member m\d at|addr\.service\.internal/;

/** Two outputs that a reader would take for the same have the same normal form. */
export function normalForm(output: string): string {
  const masked = VARYING.reduce((text, pattern) => text.replaceAll(pattern, ""), output);
  const lines = masked.trimEnd().split(/ *\n/);
  const sorted = lines.filter((line) => UNORDERED.test(line)).sort();
  return lines.map((line) => (UNORDERED.test(line) ? sorted.shift()! : line)).join("\n");
}
