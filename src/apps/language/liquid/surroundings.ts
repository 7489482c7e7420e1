/**
 * What the template's own text shows around each value that it writes. This is read once, at the
 * load, with all branches one after the other. It is an estimate, and no parser of any format.
 */
import { CaptureTag, RawTag, type Template as Part, TypeGuards, type Value } from "liquidjs";
import { childrenOf, writtenBy } from "./parts.ts";

const SHEBANG = /^#![^\n]*\b(?:a|ba|da|k|z)?sh\b/;
const HERE_DOCUMENT = /(?<!<)<<-?[ \t]*(?<quote>['"\\]?)(?<word>[\w!][\w.-]*)/g;
/** Terraform and Ruby also have here-documents. These commands show that one is a shell's. */
const SHELL_COMMAND = /\b(?:cat|tee)[\s<>]/;
/** No template has this character, so it can stand for a value. */
const VALUE = "\0";
/** What has a meaning for a shell within each kind of quotes (POSIX, XCU 2.2), and outside of them. */
const MARKS_WITHIN: Readonly<Record<string, RegExp>> = {
  "'": /'/g,
  "$'": /\\.|'/g,
  '"': /\\.|"|\$\(/g,
};
const MARKS = /\\.|\$'|["'()]|(?<![^\s;])#/g;

export interface Surrounding {
  readonly part: Part;
  readonly value: Value;
  /** The text before the value in its line, with a dot in place of each other value. */
  readonly before: string;
  /** The character after the value. A letter stands for another value. */
  readonly next: string;
  /** The quotation mark of a string that is open there, or `#` in a comment; otherwise "". */
  readonly open: string;
  /** A shell changes nothing in a here-document whose word has quotes. */
  readonly hereDocument: "expanding" | "literal" | undefined;
  /** The words that end the here-documents around the value. */
  readonly endWords: readonly string[];
  readonly isInScript: boolean;
}

type Written = Pick<Surrounding, "part" | "value">;

interface HereDocument {
  readonly word: string;
  /** The rows of the last line of its command, and of the line that ends it. */
  readonly start: number;
  readonly end: number;
  readonly isExpanding: boolean;
  readonly isOfShell: boolean;
}

/** The surroundings of all values in a template for this target, or in the body of a `capture`. */
export function surroundingsOf(parts: readonly Part[], target = ""): Surrounding[] {
  const [found, written]: [Surrounding[], Written[]] = [[], []];
  const textOf = (part: Part): string => {
    const value = writtenBy(part);
    if (value !== undefined) return (written.push({ part, value }), VALUE);
    if (TypeGuards.isHTMLToken(part.token)) return part.token.getContent();
    if (part instanceof RawTag) return part.render();
    if (!(part instanceof CaptureTag)) return childrenOf(part).map(textOf).join("");
    found.push(...surroundingsOf(part.templates));
    return "";
  };
  const text = parts.map(textOf).join("");
  const isScript = SHEBANG.test(text.trimStart()) || /\.(?:ba)?sh$/.test(target);
  const lines = text.split("\n");
  // Several are open at once if one is within another, or if each branch of an `if` begins one.
  let documents: HereDocument[] = [];
  // Only in a script does a string go on in the next line. Elsewhere, a lone quote may be prose.
  let carried: readonly string[] = [];
  for (const [row, line] of lines.entries()) {
    const begun = documents.filter(({ start }) => start < row);
    const isCode = isScript && begun.length === 0;
    const around = within(begun, { isScript });
    for (let at = -1; (at = line.indexOf(VALUE, at + 1)) >= 0;) {
      const before = line.slice(0, at).replaceAll(VALUE, ".");
      const next = (line[at + 1] ?? "\n").replace(VALUE, "a");
      const open = isCode ? (openInCode(carried, before).at(-1) ?? "") : openAtEndOf(before);
      found.push({ ...written.shift()!, ...around, before, next, open: open.replace(/[$(]/g, "") });
    }
    if (isCode) carried = openInCode(carried, line).filter((mark) => mark !== "#");
    documents = documents.filter(({ end }) => end > row);
    documents.push(...hereDocumentsAt(lines, row, { isCode }));
  }
  return found;
}

function within(
  documents: readonly HereDocument[],
  { isScript }: { isScript: boolean },
): Pick<Surrounding, "hereDocument" | "endWords" | "isInScript"> {
  const kind = documents.some(({ isExpanding }) => isExpanding) ? "expanding" : "literal";
  return {
    hereDocument: documents.length > 0 ? kind : undefined,
    endWords: documents.map(({ word }) => word),
    isInScript: isScript || documents.some(({ isOfShell }) => isOfShell),
  };
}

/** The here-documents that this line begins. */
function* hereDocumentsAt(
  lines: readonly string[],
  row: number,
  { isCode }: { isCode: boolean },
): Generator<HereDocument> {
  if (lines[row]!.trimStart().startsWith("#")) return;
  // A script within another format, such as YAML, is indented as a whole.
  const bare = (line: string): string => (isCode ? line.replace(/^\t+/, "") : line.trim());
  for (const { groups } of lines[row]!.matchAll(HERE_DOCUMENT)) {
    const { quote, word = "" } = groups!;
    const start = lines.findIndex((line, i) => i >= row && !line.endsWith("\\"));
    // A shell also ends one with the file. But any later use of the word may be meant as its end.
    const isEndless =
      lines[row]!.trimStart().search(SHELL_COMMAND) === 0 &&
      !lines.some((line, i) => i > row && line.includes(word));
    const end = isEndless
      ? lines.length
      : lines.findIndex((line, i) => i > row && bare(line) === word);
    if (end >= 0)
      yield { word, start, end, isExpanding: !quote, isOfShell: SHELL_COMMAND.test(lines[row]!) };
  }
}

/** The quotes, parentheses and comment that are open after a line of a script, the innermost last. */
function openInCode(carried: readonly string[], line: string): string[] {
  const open = [...carried];
  for (let at = 0; ;) {
    const inner = open.at(-1) ?? "";
    const marks = MARKS_WITHIN[inner] ?? MARKS;
    marks.lastIndex = at;
    const mark = marks.exec(line)?.[0];
    if (mark === undefined) return open;
    if (mark === "#") return [...open, "#"];
    at = marks.lastIndex;
    if (mark === inner.at(-1)?.replace("(", ")")) open.pop();
    else if (mark[0] !== "\\" && mark !== ")") open.push(mark);
  }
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
