/**
 * `json` also serves as a word in double quotes for `.env` files, HAProxy and the like. Their
 * readers do not decode `\u0027`, so such a word gets these characters back, or is refused.
 */
import { SliceBudget, type Slices } from "../../../common/base/index.ts";
import { Cursor } from "./cursor.ts";
import { hasJsonStrings } from "./readers.ts";
import { refusal, type Written } from "./span.ts";
import { SHELL } from "./tokens.ts";

const VALUE_NANOSECONDS = 400;

/** JSON and YAML have no string after `NAME=`, nor after a word and a space. */
const WORD = /(?<=\w=|[\w"')][ \t]+)"/y;
/** The escapes of `$`, `'`, `/` and the backquote; any other one only to get past it. */
const ESCAPE = /\\(?:u00(24|27|2f|60)|.)/g;
/** In a comment any spelling will do, and in a shell's quotes the string is a part of JSON. */
const ENCLOSING = /[#'"`$]/y;
const EXPANSION = /`|\$(?! |$)/;

/** The text of a file whose places are checked. Throws if a word cannot hold its value. */
export function* withWords(
  text: string,
  values: Iterable<Written>,
  target: string,
): Slices<string> {
  if (hasJsonStrings(target) || !text.includes("\\")) return text;
  const [budget, shell] = [new SliceBudget(), new Cursor(text, SHELL)];
  const hasComments = text.includes("/*");
  let [result, copied] = ["", 0];
  for (const span of values) {
    budget.spend(VALUE_NANOSECONDS);
    if (budget.isSpent()) yield;
    WORD.lastIndex = span.start;
    if (span.filter !== "json" || !WORD.test(text)) continue;
    const quoted = text.slice(span.start, span.end);
    if (!quoted.includes("\\")) continue;
    yield* shell.reach(span.start);
    if (shell.holds(ENCLOSING, span.end)) continue;
    const value = JSON.parse(quoted) as string;
    // nginx and HAProxy decode `\n`, which would begin a new header.
    if (text[span.start - 1] !== "=" && /[\r\n]/.test(value)) throw unfit(span, "a line end");
    if (EXPANSION.test(value)) throw unfit(span, "a backquote, or a $ that a shell would expand");
    if (hasComments && value.includes("*/")) throw unfit(span, "the end of a comment");
    const word = quoted.replace(ESCAPE, (escape, code?: string) =>
      code === undefined ? escape : String.fromCharCode(parseInt(code, 16)),
    );
    result += text.slice(copied, span.start) + word;
    copied = span.end;
  }
  return result + text.slice(copied);
}

function unfit(span: Written, found: string): Error {
  return refusal(
    span,
    `the value contains ${found}, and its place is not one of JSON: use shell or nginx, ` +
      "or json | raw if the file's reader decodes JSON's strings",
  );
}
