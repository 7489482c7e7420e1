/** Finds the code that has not run in V8's reports of block coverage. */
import type { Profiler } from "node:inspector";

/** What one process says about one file. Offsets fit the source, since types become spaces. */
export type Report = readonly Pick<Profiler.FunctionCoverage, "functionName" | "ranges">[];

/** A stretch of code that has not run. It includes the branches within it. */
export interface Gap {
  readonly kind: "file" | "function" | "branch" | "assertion";
  readonly line: number;
  /** The source from the start of that line, without comments. "»" marks where the gap begins. */
  readonly text: string;
}

export interface Rank {
  readonly name: string;
  readonly reached: number;
  /** How many of these branches no other reaches. */
  readonly alone: number;
}

const COMMENT = /\/\*[^*]*\*+(?:[^/*][^*]*\*+)*\/|(?<=\s)\/\/.*/g;
/** V8 also counts the closing brackets after a `return` as a block. */
const CODE = /[^\s{});]/;
const ASSERTION = /^(?:else |default: |[?:]+ )?(?:\{ )?(?:return |throw )?(?:panic|unreachable)\(/;

/** The gaps that all reports have in common. */
export function gapsOf(source: string, reports: readonly Report[]): Gap[] {
  const code = source.replace(COMMENT, (comment) => comment.replace(/./g, " "));
  // Loading a file already runs its top level, and callbacks and initializers there.
  const functions = reports.flat().filter(({ functionName }) => /^[^<]/.test(functionName));
  const hasFunctions = functions.length > 0 || /\b(?:function|class) /.test(code);
  if (!functions.some(({ ranges }) => ranges[0]!.count > 0)) {
    if (hasFunctions) return [{ kind: "file", line: 1, text: "" }];
    if (reports.length === 0) return [];
  }
  const starts = new Set(functions.map(({ ranges }) => ranges[0]!.startOffset));
  return stretchesOf(code, reachedBy(reports, code.length)).flatMap(([from, to]): Gap[] => {
    const start = from + code.slice(from, to).search(CODE);
    if (start < from) return [];
    const lines = code.slice(0, start).split("\n");
    const body = inOneLine(code.slice(start, to));
    const kind = starts.has(from) ? "function" : ASSERTION.test(body) ? "assertion" : "branch";
    return [{ kind, line: lines.length, text: inOneLine(`${lines.at(-1)}»${body}`) }];
  });
}

/**
 * For each report, the offsets of the branches that it has run. V8 leaves out a block that has run
 * as often as the one around it, so the branches are taken from all reports together.
 */
export function branchesOf(source: string, reports: readonly Report[]): number[][] {
  const ranges = reports.flat().flatMap((one) => one.ranges);
  const starts = [...new Set(ranges.map(({ startOffset }) => startOffset))];
  return reports.map((report) => {
    const reached = reachedBy([report], source.length);
    return starts.filter((start) => reached[start] === 1);
  });
}

/** Orders sets of branches by those that only they have, and then by their sizes. */
export function rank(sets: ReadonlyMap<string, readonly string[]>): Rank[] {
  const copies = Map.groupBy([...sets.values()].flat(), (branch) => branch);
  return Array.from(sets, ([name, branches]): Rank => {
    const alone = branches.filter((branch) => copies.get(branch)!.length === 1).length;
    return { name, reached: branches.length, alone };
  }).sort((a, b) => b.alone - a.alone || b.reached - a.reached);
}

/** Has a 1 for each character that has run. Within a report, the innermost range decides. */
function reachedBy(reports: readonly Report[], length: number): Uint8Array {
  const all = new Uint8Array(length);
  for (const report of reports) {
    const own = new Uint8Array(length);
    // V8 lists functions, and the ranges of each, from the outside in.
    for (const { startOffset, endOffset, count } of report.flatMap(({ ranges }) => ranges)) {
      own.fill(Math.sign(count), startOffset, endOffset);
    }
    for (let at = 0; at < length; at++) all[at]! |= own[at]!;
  }
  return all;
}

/** V8 counts the space between two operands with the block around them. It splits no gap. */
function stretchesOf(code: string, reached: Uint8Array): [from: number, to: number][] {
  const stretches: [from: number, to: number][] = [];
  for (const { index, 0: zeros } of reached.join("").matchAll(/0+/g)) {
    const last = stretches.at(-1);
    const end = index + zeros.length;
    if (last !== undefined && /^[ )]+$/.test(code.slice(last[1], index))) last[1] = end;
    else stretches.push([index, end]);
  }
  return stretches;
}

function inOneLine(text: string): string {
  return text.replace(/\s+/g, " ").trim();
}
