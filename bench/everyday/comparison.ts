/** A table with the figures of each program, and the first one's as a share of each other's. */
import { median } from "../../test/lib/figures.ts";
import { CORES, table } from "../lib/report.ts";
import type { Contender } from "./sides.ts";

/** The figures are in the order of the contenders. NaN leaves a cell empty. */
export type Row = readonly [label: string, figures: readonly number[]];

/** For each label, how to get the figure from a sample. */
export type Figures<Sample> = Readonly<Record<string, (sample: Sample) => number>>;

/** `samples` has a list for each contender, whose median counts. */
export function rowsOf<Sample>(
  figures: Figures<Sample>,
  samples: readonly (readonly Sample[])[],
  prefix = "",
): Row[] {
  return Object.entries(figures).map(([label, figure]) => [
    prefix + label,
    samples.map((own) => median(own.map(figure))),
  ]);
}

export function printComparison(
  contenders: readonly Contender[],
  rows: readonly Row[],
  caption: readonly string[],
): void {
  const names = contenders.map(({ name }) => name);
  const head = [CORES, ...names, ...names.slice(1).map((name) => `${names[0]} / ${name}`)];
  const lines = rows.map(([label, figures]) => {
    const shares = figures.slice(1).map((other) => cell(figures[0]! / other, 2));
    return [label, ...figures.map((figure) => cell(figure, digitsOf(figure))), ...shares];
  });
  console.log(`\n${caption.join("\n")}\n\n${table(head, lines)}\n`);
}

function digitsOf(figure: number): number {
  if (Number.isInteger(figure) || figure >= 100) return 0;
  return figure >= 10 ? 1 : 2;
}

function cell(figure: number, digits: number): string {
  return Number.isFinite(figure) ? figure.toFixed(digits) : "";
}
