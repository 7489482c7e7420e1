/** Mistakes that Liquid's parser lets pass, but that need no cluster to be found. */
import { type Template as Part, Tokenizer, type TopLevelToken, TypeGuards } from "liquidjs";
import { liquid } from "./language.ts";
import { isQuoting } from "./quoting.ts";

export interface Mistake {
  /** The line and the column, both from 1. */
  readonly place: readonly number[];
  readonly cause: string;
}

/** What the options give a template to see. */
export interface Given {
  readonly prefix?: string | undefined;
  readonly services?: readonly string[] | undefined;
}

export function* mistakesOf(text: string, parts: Part[], given: Given): Generator<Mistake> {
  // A reload may meet a file that an editor has just emptied.
  if (text.trim() === "") yield { place: [1, 1], cause: "the template is empty" };
  const tokens = new Tokenizer(text).readTopLevelTokens(liquid.options);
  yield* unknownNames(parts, given);
  yield* quotedTwice(tokens);
  yield* openRanges(tokens);
}

/** In a condition or before `default`, a mistyped name would pass for a missing key. */
function* unknownNames(parts: Part[], { prefix, services = [] }: Given): Generator<Mistake> {
  const { globals, locals } = liquid.analyzeSync(parts);
  for (const { segments, location } of Object.values(globals).flat()) {
    const [root, name] = segments;
    const place = [location.row, location.col];
    if (root === "keys") {
      if (prefix === undefined) yield { place, cause: "a template without a prefix has no keys" };
    } else if (root === "services") {
      if (typeof name !== "string" || services.includes(name)) continue;
      yield { place, cause: `${name} is not among the services of this template` };
    } else if (root !== "continue" && !Object.hasOwn(locals, String(root))) {
      yield { place, cause: `undefined variable: ${root}; a template has keys and services` };
    }
  }
}

/**
 * Finds `"{{ keys.x | shell }}"` within one line, also in a branch that is seldom taken.
 * `places/` finds much more, but only in a rendered file.
 */
function* quotedTwice(tokens: readonly TopLevelToken[]): Generator<Mistake> {
  let open = "";
  for (const [at, token] of tokens.entries()) {
    // A value before the text may be the start of a word.
    const stem = at > 0 && TypeGuards.isOutputToken(tokens[at - 1]) ? "." : "";
    // The content lacks the line ends that `{%-` and `-%}` remove.
    if (TypeGuards.isHTMLToken(token)) open = openAfter(open, stem + token.getContent());
    if (open === "") continue;
    for (const output of outputsOf(token)) {
      const filter = output.split("|").slice(1).at(-1)?.split(":")[0]!.trim();
      // Only the shell's quotes hold a line end as it is, which would end a comment.
      if (open === "#" ? filter !== "shell" : !isQuoting(filter)) continue;
      const cause =
        `${filter} writes its own quotes, which protect nothing inside other quotes or a ` +
        "comment; remove those, or add | raw if this is neither";
      yield { place: token.getPosition(), cause };
    }
  }
}

/** The expressions, with their filters, that a token writes into the file. */
function outputsOf(token: TopLevelToken): readonly string[] {
  if (!TypeGuards.isTagToken(token)) return TypeGuards.isOutputToken(token) ? [token.content] : [];
  if (token.name === "liquid") return token.args.match(/^[ \t]*echo .*/gm) ?? [];
  return token.name === "echo" ? [token.args] : [];
}

/** The quote or the `#` that is open in the last line of a text; "" if there is none. */
function openAfter(before: string, text: string): string {
  let open = before;
  for (const [mark] of text.matchAll(/\\.|(?<=\w)'\w|["'\n]|(?<!\S)#/g)) {
    // The apostrophe of "it's" may close quotes, but opens none.
    if (mark === "\n" || (mark[0] === open && open !== "#")) open = "";
    else if (open === "" && mark.length === 1) open = mark;
  }
  return open;
}

/** Liquid counts a range up by 1. From a stored 2^53 on, it would count until memory is full. */
function* openRanges(tokens: readonly TopLevelToken[]): Generator<Mistake> {
  for (const token of tokens.filter(TypeGuards.isDelimitedToken)) {
    const code = token.getText().replace(/"[^"]*"|'[^']*'/g, "");
    if (!/\((?! *-?\d{1,9} *\.\.)[^().]*(?:\.[^().]+)*\.\./.test(code)) continue;
    yield { place: token.getPosition(), cause: "a range begins with a number, as in (1..keys.n)" };
  }
}
