/**
 * What the template's own text shows around each value that it writes. This is read once, at the
 * load, with all branches one after the other. It is an estimate, and no parser of any format.
 */
import { CaptureTag, RawTag, type Template as Part, TypeGuards, type Value } from "liquidjs";
import { childrenOf, writtenBy } from "./parts.ts";

const SHEBANG = /^#![^\n]*\b(?:a|ba|da|k|z)?sh\b/;
const HERE_DOCUMENT = /(?<!<)<<-?[ \t]*(?<quote>['"\\]?)(?<word>[\w!][\w.-]*)/;
/** Terraform and Ruby also have here-documents. These commands show that one is a shell's. */
const SHELL_COMMAND = /\b(?:cat|tee)\s/;
/** No template has this character, so it can stand for a value. */
const VALUE = "\0";

export interface Surrounding {
  readonly part: Part;
  readonly value: Value;
  /** The text before the value in its line, with a dot in place of each other value. */
  readonly before: string;
  /** The quotation mark of a string that is open there, or `#` in a comment; otherwise "". */
  readonly open: string;
  /** A shell changes nothing in a here-document whose word has quotes. */
  readonly hereDocument: "expanding" | "literal" | undefined;
  readonly isInScript: boolean;
  /** The variable of the `capture` that the value is written into. */
  readonly variable: string | undefined;
}

type Written = Pick<Surrounding, "part" | "value">;
type HereDocument = Pick<Surrounding, "hereDocument" | "isInScript"> & { readonly end: number };

/** The surroundings of all values in a template for this target, or in the body of a `capture`. */
export function surroundingsOf(
  parts: readonly Part[],
  { target = "", variable }: { target?: string | undefined; variable?: string },
): Surrounding[] {
  const [found, written]: [Surrounding[], Written[]] = [[], []];
  const textOf = (part: Part): string => {
    const value = writtenBy(part);
    if (value !== undefined) return (written.push({ part, value }), VALUE);
    if (TypeGuards.isHTMLToken(part.token)) return part.token.getContent();
    if (part instanceof RawTag) return part.render();
    if (!(part instanceof CaptureTag)) return childrenOf(part).map(textOf).join("");
    found.push(...surroundingsOf(part.templates, { variable: part.variable }));
    return "";
  };
  const text = parts.map(textOf).join("");
  const isScript = SHEBANG.test(text.trimStart()) || /\.(?:ba)?sh$/.test(target);
  const lines = text.split("\n");
  let document: HereDocument | undefined;
  // Only in a script does a string go on in the next line. Elsewhere, a lone quote may be prose.
  let carried = "";
  for (const [row, line] of lines.entries()) {
    const { hereDocument, isInScript = isScript } = document ?? {};
    for (let at = -1; (at = line.indexOf(VALUE, at + 1)) >= 0; ) {
      const before = line.slice(0, at).replaceAll(VALUE, ".");
      const open = openAtEndOf(document ? before : carried + before);
      found.push({ ...written.shift()!, before, open, hereDocument, isInScript, variable });
    }
    if (document === undefined) {
      document = hereDocumentAt(lines, row, { isScript });
      if (isScript) carried = openAtEndOf(carried + line).replace("#", "");
    } else if (row === document.end) document = undefined;
  }
  return found;
}

/** The here-document that this line begins, if a later line ends it. */
function hereDocumentAt(
  lines: readonly string[],
  row: number,
  { isScript }: { isScript: boolean },
): HereDocument | undefined {
  const { quote, word } = HERE_DOCUMENT.exec(lines[row]!)?.groups ?? {};
  if (word === undefined || lines[row]!.trimStart().startsWith("#")) return undefined;
  const end = lines.findIndex((line, i) => i > row && line.trim() === word);
  const isInScript = isScript || SHELL_COMMAND.test(lines[row]!);
  return end < 0 ? undefined : { hereDocument: quote ? "literal" : "expanding", isInScript, end };
}

function openAtEndOf(line: string): string {
  let open = "";
  for (const [mark] of line.matchAll(/\\.|(?<=\w)'\w|["']|(?<!\S)#/g)) {
    // The apostrophe of "it's" may close quotes, but opens none.
    if (mark[0] === open && open !== "#") open = "";
    else if (open === "" && mark.length === 1) open = mark;
  }
  return open;
}
