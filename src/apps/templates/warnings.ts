/** Warns of quoting filters that do not fit their place. A final `| raw` silences a warning. */
import { Tokenizer, type TopLevelToken, TypeGuards } from "liquidjs";
import { liquid } from "./language/liquid.ts";
import type { Mistake } from "./mistakes.ts";
import { QUOTING_FILTERS } from "./language/quoting.ts";

const SCRIPT = /^\s*#![^\n]*\b(?:a|ba|da|k|z)?sh\b/;
const NOT_FOR_SHELL = /^(?:json|yaml|nginx|properties|line|escape)$/;
const VARIABLE = /^(?:export )?[A-Z_][A-Z\d_]*=$/;

export function* warningsOf(text: string): Generator<Mistake> {
  const isScript = SCRIPT.test(text);
  // The template's text so far in the current line, with a dot in place of each value.
  let before = "";
  for (const token of new Tokenizer(text).readTopLevelTokens(liquid.options)) {
    // The content lacks the line ends that `{%-` and `-%}` remove.
    if (TypeGuards.isHTMLToken(token)) before = (before + token.getContent()).split("\n").at(-1)!;
    for (const output of outputsOf(token)) {
      const filter = output.split("|").slice(1).at(-1)?.split(":")[0]!.trim() ?? "";
      const cause = problemOf(filter, before, isScript);
      before += ".";
      if (cause === undefined) continue;
      yield { place: token.getPosition(), cause: `${cause}; add | raw if this is meant` };
    }
  }
}

function problemOf(filter: string, before: string, isScript: boolean): string | undefined {
  if (isScript && NOT_FOR_SHELL.test(filter)) {
    return `${filter} does not quote for a shell: end with | shell`;
  }
  if (!Object.hasOwn(QUOTING_FILTERS, filter)) return undefined;
  const open = openAtEndOf(before);
  if (open === "#") {
    const keepsLineEnds = /^(?:shell|env|dotenv)$/.test(filter);
    return keepsLineEnds ? `${filter} keeps line ends, so in a comment use line` : undefined;
  }
  if (open !== "") return `${filter} writes its own quotes, which protect nothing within others`;
  if (!/^(?:json|yaml)$/.test(filter) || !VARIABLE.test(before)) return undefined;
  return `readers of .env files do not decode the escapes of ${filter}: use env`;
}

/** The expressions, with their filters, that a token writes into the file. */
function outputsOf(token: TopLevelToken): readonly string[] {
  if (!TypeGuards.isTagToken(token)) return TypeGuards.isOutputToken(token) ? [token.content] : [];
  if (token.name === "liquid") return token.args.match(/^[ \t]*echo .*/gm) ?? [];
  return token.name === "echo" ? [token.args] : [];
}

/**
 * The quotation mark of a string that is still open at the end of a line, or `#` if the line ends
 * in a comment; otherwise "".
 */
function openAtEndOf(line: string): string {
  let open = "";
  for (const [mark] of line.matchAll(/\\.|(?<=\w)'\w|["']|(?<!\S)#/g)) {
    // The apostrophe of "it's" may close quotes, but opens none.
    if (mark[0] === open && open !== "#") open = "";
    else if (open === "" && mark.length === 1) open = mark;
  }
  return open;
}
