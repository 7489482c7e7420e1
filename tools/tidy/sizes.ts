/** Functions, classes and folders that are too large to take in at a glance. */
import { dirname } from "node:path";
import type { SizeExceptions } from "./size-exceptions.ts";
import { at, type Source } from "./sources.ts";

const FUNCTION_LINES_MAX = 70;
const CLASS_LINES_MAX = 350;
const CLASS_FIELDS_MAX = 20;
const FOLDER_FILES_MAX = 25;
const EXCEPTIONS_FILE = "tools/tidy/size-exceptions.ts";

interface Excess {
  /** The key that an exception for it has. */
  readonly subject: string;
  readonly problem: string;
}

/** Reports what is too large and has no exception, and exceptions without a need or a reason. */
export function checkSizes(sources: readonly Source[], exceptions: SizeExceptions): string[] {
  const excesses = [
    ...sources.flatMap(longFunctions),
    ...sources.filter(({ isTest }) => !isTest).flatMap(largeClasses),
    ...fullFolders(sources),
  ];
  const problems = excesses
    .filter(({ subject }) => !(subject in exceptions))
    .map(
      ({ subject, problem }) => `${problem}; split it, or list "${subject}" in ${EXCEPTIONS_FILE}`,
    );
  for (const [subject, reason] of Object.entries(exceptions)) {
    const isNeeded = excesses.some((excess) => excess.subject === subject);
    if (!isNeeded) problems.push(`${EXCEPTIONS_FILE}: "${subject}" needs no exception`);
    if (reason.trim() === "") problems.push(`${EXCEPTIONS_FILE}: "${subject}" has no reason`);
  }
  return problems;
}

/** Starts of functions and methods; also the last line of a signature that takes several. */
const FUNCTION_START =
  /^(\s*)(?:(?:export |default |async |static |private |override |get |set )*(?:function\b.*\{$|[#*]*\w+\(.*\)(?:: .+)? \{$)|\)(?:: .+)? \{$)/;

/** Finds functions by indentation: the formatter puts the closing brace under the opening line. */
function longFunctions(source: Source): Excess[] {
  const { lines, path } = source;
  return lines.flatMap((line, i) => {
    const indent = FUNCTION_START.exec(line)?.[1];
    if (indent === undefined || line.includes("=>")) return [];
    if (/^\s*(if|for|while|switch|catch|else|do)\b/.test(line)) return [];
    const closings = new Set([`${indent}}`, `${indent}},`]);
    const length = lines.findIndex((other, j) => j > i && closings.has(other)) - i + 1;
    if (length <= FUNCTION_LINES_MAX) return [];
    const signature = new RegExp(`^${indent}[\\w#*]`);
    const name = /(\w+)[<(]/.exec(
      lines.slice(0, i + 1).findLast((one) => signature.test(one))!,
    )?.[1];
    return {
      subject: `${path}#${name}`,
      problem: at(source, i + 1, `function of ${length} lines`),
    };
  });
}

const CLASS_START = /^(?:export )?(?:abstract )?class (\w+).*\{$/;
const FIELD = /^ {2}(?:(?:readonly|override|static|protected) )*#?\w+[?!]?(?:[:;]| =)/;

function largeClasses(source: Source): Excess[] {
  return source.lines.flatMap((text, i) => {
    const name = CLASS_START.exec(text)?.[1];
    if (name === undefined) return [];
    const body = source.lines.slice(i, source.lines.indexOf("}", i) + 1);
    const fields = body.filter((line) => FIELD.test(line)).length;
    if (body.length <= CLASS_LINES_MAX && fields <= CLASS_FIELDS_MAX) return [];
    const problem = at(source, i + 1, `${name} has ${body.length} lines and ${fields} fields`);
    return { subject: `${source.path}#${name}`, problem };
  });
}

/** Tests do not count. */
function fullFolders(sources: readonly Source[]): Excess[] {
  const counted = sources.filter(({ path }) => !path.endsWith(".test.ts"));
  return [...Map.groupBy(counted, ({ path }) => dirname(path))]
    .filter(([, files]) => files.length > FOLDER_FILES_MAX)
    .map(([subject, files]) => ({
      subject,
      problem: `${subject}: ${files.length} source files side by side`,
    }));
}
