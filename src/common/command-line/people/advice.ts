import { readableText } from "../../base/index.ts";
import { wrap } from "../flags.ts";
import type { Output } from "../output.ts";
import { colorsOf } from "./audience.ts";

/**
 * A message for a person: what happened, and then the likely cause and the next step. A line that
 * begins with `$ ` is a command to copy, in which a user's text must go through `shellWord`.
 */
export type Advice = readonly [what: string, ...lines: string[]];

export type Severity = "Error" | "Warning" | "Note";

const COLUMNS = 80;

/** Lays advice out for a terminal. Control characters are escaped, and commands are not wrapped. */
export function adviceText(
  severity: Severity,
  [what, ...lines]: Advice,
  { out, env }: { readonly out: Pick<Output, "isTTY">; readonly env: NodeJS.ProcessEnv },
): string {
  const { red, yellow, dim, bold } = colorsOf(out, env);
  const label = { Error: red, Warning: yellow, Note: dim }[severity](`${severity}:`);
  const body = lines
    .map(readableText)
    .flatMap((line) =>
      line.startsWith("$ ") ? `  ${bold(line.slice(2))}` : wrap(line, COLUMNS - 2),
    );
  return `${[`${label} ${readableText(what)}`, ...body].join("\n  ")}\n`;
}
