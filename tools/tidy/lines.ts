/** Lines, functions and classes that are too long, and marks of unfinished work. */
import { at, type Source } from "./sources.ts";

const COLUMNS_MAX = 100;
const FUNCTION_LINES_MAX = 70;
const CLASS_LINES_MAX = 350;
const CLASS_FIELDS_MAX = 20;
/** A long string or URL may exceed the limit: it stays on one line, so that a search finds it. */
const LONG_TEXT = /https?:\/\/|["'`].{50,}["'`]|`.{70,}$|\/.{50,}\//;
/** The brackets keep this line from matching itself. */
const UNFINISHED = /\b(FIXM[E]|XX[X]|TOD[O])\b|\.onl[y]\(/;

export function checkLines(source: Source): string[] {
  const problems: string[] = [];
  for (const [i, line] of source.lines.entries()) {
    const say = (problem: string) => problems.push(at(source, i + 1, problem));
    if (line.length > COLUMNS_MAX && !LONG_TEXT.test(line))
      say(`longer than ${COLUMNS_MAX} columns`);
    if (UNFINISHED.test(line)) say("unfinished work");
  }
  for (const { line, length } of longFunctions(source.lines)) {
    problems.push(at(source, line, `function of ${length} lines`));
  }
  return source.isTest ? problems : [...problems, ...largeClasses(source)];
}

const CLASS_START = /^(?:export )?(?:abstract )?class (\w+).*\{$/;
const FIELD = /^ {2}(?:(?:readonly|override|static|protected) )*#?\w+[?!]?(?:[:;]| =)/;

function largeClasses(source: Source): string[] {
  return source.lines.flatMap((text, i) => {
    const name = CLASS_START.exec(text)?.[1];
    if (name === undefined) return [];
    const body = source.lines.slice(i, source.lines.indexOf("}", i) + 1);
    const fields = body.filter((line) => FIELD.test(line)).length;
    if (body.length <= CLASS_LINES_MAX && fields <= CLASS_FIELDS_MAX) return [];
    return [at(source, i + 1, `${name} has ${body.length} lines and ${fields} fields`)];
  });
}

/** Starts of functions and methods; also the last line of a signature that takes several. */
const FUNCTION_START =
  /^(\s*)(?:(?:export |default |async |static |private |override |get |set )*(?:function\b.*\{$|[#*]*\w+\(.*\)(?:: .+)? \{$)|\)(?:: .+)? \{$)/;

/** Finds functions by indentation: the formatter puts the closing brace under the opening line. */
function longFunctions(lines: readonly string[]): { line: number; length: number }[] {
  const found: { line: number; length: number }[] = [];
  for (const [i, line] of lines.entries()) {
    const match = FUNCTION_START.exec(line);
    if (match === null || line.includes("=>")) continue;
    if (/^\s*(if|for|while|switch|catch|else|do)\b/.test(line)) continue;
    const closings = new Set([`${match[1]}}`, `${match[1]}},`]);
    const end = lines.findIndex((other, j) => j > i && closings.has(other));
    const length = end - i + 1;
    if (end > 0 && length > FUNCTION_LINES_MAX) found.push({ line: i + 1, length });
  }
  return found;
}
