import type { Page } from "./page.ts";

export interface Table {
  readonly header: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

/**
 * A table in box drawing characters: titles centred and in capitals, cells aligned to the right.
 */
export function drawTable(page: Page, { header, rows }: Table): void {
  const titles = header.map((title) => title.toUpperCase().replaceAll("_", " "));
  const widths = titles.map((title, column) =>
    Math.max(columnsOf(title), ...rows.map((row) => columnsOf(row[column]!))),
  );
  const rule = (left: string, cross: string, right: string) =>
    left + widths.map((width) => "─".repeat(width + 2)).join(cross) + right;
  const line = (cells: readonly string[]) => `│ ${cells.join(" │ ")} │`;

  page.line(rule("┌", "┬", "┐"));
  page.line(line(titles.map((title, column) => centre(title, widths[column]!))));
  // Scripts count the lines of etcdctl's tables: a table without rows has no line below its titles.
  if (rows.length > 0) page.line(rule("├", "┼", "┤"));
  for (const row of rows) {
    page.line(line(row.map((cell, column) => blanks(cell, widths[column]!) + cell)));
  }
  page.line(rule("└", "┴", "┘"));
}

function centre(text: string, width: number): string {
  const before = Math.floor((width - text.length) / 2);
  return (" ".repeat(before) + text).padEnd(width);
}

const blanks = (text: string, width: number) => " ".repeat(width - columnsOf(text));

/** East Asian characters and emoji, which take two columns of a terminal. */
const WIDE =
  /[\u1100-\u115f\u2e80-\u303e\u3041-\ua4cf\uac00-\ud7a3\uf900-\ufaff\ufe30-\ufe6f\uff00-\uff60\uffe0-\uffe6\u{20000}-\u{3fffd}\p{Emoji_Presentation}]/gu;
/** Accents and joiners, which take no column of their own. */
const NARROW = /[\p{M}\u200b-\u200d]/gu;

/** The width of a text in columns of a terminal. */
export function columnsOf(text: string): number {
  const wide = text.match(WIDE)?.length ?? 0;
  const none = text.match(NARROW)?.length ?? 0;
  return [...text].length + wide - none;
}
