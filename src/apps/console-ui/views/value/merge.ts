/** Joins the changes that two people have made to one value, by lines. */
import { anyTextToBytes, bytesToAnyText } from "../../../../common/base/index.ts";
import { type LineEdit, lineEdits, splitLines } from "../../parts/line-edits.ts";

const MARKS = { mine: "<<<<<<< yours", between: "=======", theirs: ">>>>>>> theirs" };

export interface Merged {
  readonly value: Uint8Array;
  /**
   * The number of places that both sides have changed. `value` has both versions there, between
   * conflict markers like Git's.
   */
  readonly overlaps: number;
}

type Side = "mine" | "theirs";

/** A range of old lines, with the edits of both sides that touch it. */
interface Region extends Record<Side, LineEdit[]> {
  readonly from: number;
  to: number;
}

export function merge(values: Record<"base" | Side, Uint8Array>): Merged {
  const linesOf = (value: Uint8Array) => splitLines(bytesToAnyText(value));
  const base = linesOf(values.base);
  const end = base[0]?.endsWith("\r\n") ? "\r\n" : "\n";
  const ended = (text: string) => (text === "" || text.endsWith("\n") ? text : text + end);
  const merged: LineEdit[] = [];
  let overlaps = 0;
  for (const region of regionsOf((side) => lineEdits(base, linesOf(values[side])))) {
    const [mine, theirs] = [
      applied(base, region.mine, region),
      applied(base, region.theirs, region),
    ];
    let lines = [region.mine.length > 0 ? mine : theirs];
    if (region.mine.length > 0 && region.theirs.length > 0 && mine !== theirs) {
      overlaps++;
      lines = [MARKS.mine, mine, MARKS.between, theirs, MARKS.theirs].map(ended);
    }
    merged.push({ from: region.from, to: region.to, lines });
  }
  return { value: anyTextToBytes(applied(base, merged, { from: 0, to: base.length })), overlaps };
}

export function hasMergeMarks(text: string): boolean {
  return text.includes(MARKS.mine) || text.includes(MARKS.theirs);
}

function regionsOf(editsOf: (side: Side) => LineEdit[]): Region[] {
  const edits = (["mine", "theirs"] as const)
    .flatMap((side) => editsOf(side).map((edit) => ({ side, edit })))
    .toSorted((a, b) => a.edit.from - b.edit.from);
  const regions: Region[] = [];
  for (const { side, edit } of edits) {
    const last = regions.at(-1);
    if (last === undefined || !meets(last, edit))
      regions.push({ from: edit.from, to: edit.to, mine: [], theirs: [] });
    const region = regions.at(-1)!;
    region.to = Math.max(region.to, edit.to);
    region[side].push(edit);
  }
  return regions;
}

/**
 * Whether an edit belongs to a region. Changes of neighboring lines are merged separately. An
 * insertion at the boundary joins the region, since its order would be ambiguous.
 */
function meets(region: Region, edit: LineEdit): boolean {
  const inserts = region.from === region.to || edit.from === edit.to;
  return edit.from < region.to || (inserts && edit.from === region.to);
}

/** The text of some old lines, after the edits in them. */
function applied(
  base: readonly string[],
  edits: readonly LineEdit[],
  { from, to }: Pick<LineEdit, "from" | "to">,
): string {
  let [text, at] = ["", from];
  for (const edit of edits) {
    text += base.slice(at, edit.from).join("") + edit.lines.join("");
    at = edit.to;
  }
  return text + base.slice(at, to).join("");
}
