/** What differs between two texts, by lines: the base of diffs and merges. */
import { diffArrays } from "diff";

/**
 * Limits for the diff algorithm, which takes quadratic time. Beyond them, all lines between the
 * common beginning and the common end count as changed.
 */
const SEARCH = { maxEditLength: 2000, timeout: 500 };

/** `lines` replace the old lines from the index `from` up to but excluding `to`. */
export interface LineEdit {
  readonly from: number;
  readonly to: number;
  readonly lines: readonly string[];
}

/** Splits a text into lines. Each keeps its line end, so joining them gives the text again. */
export function splitLines(text: string): string[] {
  return text.match(/[^\n]*\n|[^\n]+/g) ?? [];
}

/**
 * The edits that turn the lines `olds` into `news`, in order. At least one unchanged line lies
 * between two edits.
 */
export function lineEdits(olds: readonly string[], news: readonly string[]): LineEdit[] {
  const { head, tail } = commonEnds(olds, news);
  const removed = olds.slice(head, olds.length - tail);
  const added = news.slice(head, news.length - tail);
  const runs = diffArrays(removed, added, SEARCH);
  if (runs === undefined) return [{ from: head, to: head + removed.length, lines: added }];
  const edits: LineEdit[] = [];
  let at = head;
  for (const run of runs) {
    const from = at;
    if (!run.added) at += run.count;
    if (!run.added && !run.removed) continue;
    const begun = edits.at(-1)?.to === from ? edits.pop()! : { from, lines: [] };
    edits.push({ ...begun, to: at, lines: run.added ? run.value : begun.lines });
  }
  return edits;
}

/** The lengths of the common beginning and the common end of two lists. The two do not overlap. */
export function commonEnds(
  a: ArrayLike<string>,
  b: ArrayLike<string>,
): { head: number; tail: number } {
  const shorter = Math.min(a.length, b.length);
  let [head, tail] = [0, 0];
  while (head < shorter && a[head] === b[head]) head++;
  while (head + tail < shorter && a[a.length - 1 - tail] === b[b.length - 1 - tail]) tail++;
  return { head, tail };
}
