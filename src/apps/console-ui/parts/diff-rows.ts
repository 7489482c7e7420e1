/** The rows of a diff of two values. Their number and their length are bounded. */
import { bytesToAnyText, hexDump, indentJson, isJson } from "../../../common/base/index.ts";
import { commonEnds, type LineEdit, lineEdits, splitLines } from "./line-edits.ts";
import { isBinary } from "./value-kind.ts";

/** Unchanged lines around each changed one. */
const CONTEXT_LINES = 3;
/** At most this many removed lines, and this many added lines, are shown of one edit. */
const RUN_LINES_MAX = 300;
/** Once a diff has this many rows, its remaining edits are only counted. */
export const ROWS_MAX = 1000;
/** Characters that are shown of the changed part of a line, and of each part around it. */
const CHARACTERS_MAX = { changed: 2000, around: 200 };
/** In a longer word, such as a digest, only the changed characters are marked. */
const WORD_CHARACTERS_MAX = 16;

export interface LineRow {
  readonly kind: "same" | "removed" | "added";
  /** The line number, from 1: in the old value for a removed line, and otherwise in the new one. */
  readonly number: number;
  /**
   * The line without its line feed, in three parts: before, within and after the stretch that
   * differs from the corresponding line of the other value. Long parts are cut.
   */
  readonly parts: readonly [string, string, string];
  /** This is the last line and has no line end, whereas the other value's last line has one. */
  readonly lacksEnd: boolean;
}

export type Row = LineRow | { readonly kind: "gap"; readonly text: string };

export interface DiffRows {
  /** `json`: both values are JSON on one line, and are compared with indentation. */
  readonly layout: "text" | "json" | "hex";
  readonly rows: readonly Row[];
  /** The numbers of removed and added lines, including those that are not shown. */
  readonly removed: number;
  readonly added: number;
}

export function diffRows(before: Uint8Array, after: Uint8Array): DiffRows {
  const { layout, texts } = layOut([before, after]);
  const [olds = [], news = []] = texts.map(splitLines);
  const edits = lineEdits(olds, news);
  const hasOtherEnd = olds.at(-1)?.endsWith("\n") === !news.at(-1)?.endsWith("\n");
  const rows: Row[] = [];
  let shift = 0;
  const addContext = (from: number, to: number): void => {
    rows.push(...run("same", olds.slice(from, to), { at: from + shift }));
  };
  let shown = 0;
  for (const [i, edit] of edits.entries()) {
    if (rows.length >= ROWS_MAX) {
      rows.push(gap(edits.length - i, "more changed place"));
      break;
    }
    const start = Math.max(shown, edit.from - CONTEXT_LINES);
    if (start > shown) rows.push(gap(start - shown, "unchanged line"));
    addContext(start, edit.from);
    rows.push(...editRows(olds, edit, { shift, marksEnd: hasOtherEnd && news.length > 0 }));
    shift += edit.lines.length - (edit.to - edit.from);
    shown = Math.min(edit.to + CONTEXT_LINES, edits[i + 1]?.from ?? olds.length);
    addContext(edit.to, shown);
    if (i === edits.length - 1 && shown < olds.length)
      rows.push(gap(olds.length - shown, "unchanged line"));
  }
  const removed = edits.reduce((sum, { from, to }) => sum + to - from, 0);
  return { layout, rows, removed, added: news.length - olds.length + removed };
}

function layOut(values: readonly Uint8Array[]): { layout: DiffRows["layout"]; texts: string[] } {
  if (values.some(isBinary)) {
    const dumpOf = (value: Uint8Array) => hexDump(value).map((line) => `${line}\n`);
    return { layout: "hex", texts: values.map((value) => dumpOf(value).join("")) };
  }
  const texts = values.map(bytesToAnyText);
  if (texts.every((text) => text === "" || (!text.includes("\n") && isJson(text)))) {
    const indented = texts.map(indentJson);
    if (indented[0] !== indented[1]) return { layout: "json", texts: indented };
  }
  return { layout: "text", texts };
}

function editRows(
  olds: readonly string[],
  { from, to, lines }: LineEdit,
  { shift, marksEnd }: { shift: number; marksEnd: boolean },
): Row[] {
  const removed = olds.slice(from, to);
  return [
    ...run("removed", removed, { at: from, others: lines, marksEnd }),
    ...run("added", lines, { at: from + shift, others: removed, marksEnd }),
  ];
}

function run(
  kind: LineRow["kind"],
  lines: readonly string[],
  { at, others, marksEnd = false }: { at: number; others?: readonly string[]; marksEnd?: boolean },
): Row[] {
  const rows = lines.slice(0, RUN_LINES_MAX).map((line, i): Row => {
    const lacksEnd = marksEnd && !line.endsWith("\n");
    return { kind, number: at + i + 1, parts: partsOf(line, others?.[i]), lacksEnd };
  });
  const hidden = lines.length - rows.length;
  return hidden > 0 ? [...rows, gap(hidden, `more ${kind} line`)] : rows;
}

function partsOf(line: string, counterpart: string | undefined): LineRow["parts"] {
  const { changed, around } = CHARACTERS_MAX;
  // A CR at the end of a line is hidden, unless it is the difference.
  const end = counterpart === undefined || counterpart.endsWith("\r\n") ? /\r?\n$/ : /\n$/;
  const text = line.replace(end, "");
  if (counterpart === undefined) return [beginning(text, changed), "", ""];
  const { head, tail } = commonEnds(text, counterpart.replace(/\r?\n$/, ""));
  const [from, to] = wholeWords(
    text,
    wholeAt(text, head, -1),
    wholeAt(text, text.length - tail, 1),
  );
  const start = wholeAt(text, Math.max(0, from - around), -1);
  return [
    (start > 0 ? "…" : "") + text.slice(start, from),
    beginning(text.slice(from, to), changed),
    beginning(text.slice(to), around),
  ];
}

/**
 * Widens a changed part to whole words and numbers, so that 5000 to 8000 marks more than one digit.
 */
function wholeWords(text: string, from: number, to: number): [number, number] {
  const reach = (start: number, step: 1 | -1): number => {
    const isWordAt = (distance: number) => /\w/.test(text[start + distance * step] ?? "");
    let length = 0;
    while (length <= WORD_CHARACTERS_MAX && isWordAt(length)) length++;
    return length > WORD_CHARACTERS_MAX ? 0 : length;
  };
  const changed = text.slice(from, to);
  return [
    /^\w/.test(changed) ? from - reach(from - 1, -1) : from,
    /\w/.test(changed.at(-1) ?? "") ? to + reach(to, 1) : to,
  ];
}

function beginning(text: string, length: number): string {
  return text.length > length ? `${text.slice(0, wholeAt(text, length, -1))}…` : text;
}

/** Moves an index out of a surrogate pair, whose halves would be shown as stray bytes. */
export function wholeAt(text: string, at: number, step: 1 | -1): number {
  return (text.codePointAt(at - 1) ?? 0) > 0xffff ? at + step : at;
}

function gap(count: number, what: string): Row {
  return { kind: "gap", text: `${count.toLocaleString("en")} ${what}${count === 1 ? "" : "s"}` };
}
