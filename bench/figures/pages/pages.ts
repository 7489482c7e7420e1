/**
 * Keeps the stored results and the pages in step. A page marks each generated block with the lines
 * `<!-- figures: NAME -->` and `<!-- /figures -->`.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Results } from "../results.ts";
import { chart } from "./chart.ts";
import { headline } from "./headline.ts";
import { allTables, winsOfEtcd } from "./tables.ts";

/** The functions that write the blocks of a page, by the blocks' names. */
type Blocks = Readonly<Record<string, (results: Results) => string>>;

export const RESULTS_FILE = "bench/figures/results.json";
export const CHART_FILE = "docs/images/benchmarks.svg";
export const PAGES: Readonly<Record<string, Blocks>> = {
  "README.md": { headline: (results) => headline(results, "en") },
  "README.zh-CN.md": { headline: (results) => headline(results, "zh") },
  "docs/reference/benchmarks.md": { "etcd-wins": winsOfEtcd, tables: allTables },
};

const OPENING = "<!-- figures: ";
const CLOSING = "<!-- /figures -->";

export function readResults(root: string): Results {
  return JSON.parse(readFileSync(join(root, RESULTS_FILE), "utf8")) as Results;
}

/** Stores the results, and rewrites the chart and the blocks of all pages. */
export function publish(root: string, results: Results): void {
  // Each figure gets one line, so that a diff shows what has changed.
  const json = JSON.stringify(results, undefined, 2).replaceAll(/\n {8}|\n {6}(?=\})/g, " ");
  writeFileSync(join(root, RESULTS_FILE), `${json}\n`);
  writeFileSync(join(root, CHART_FILE), chart(results));
  for (const [page, writers] of Object.entries(PAGES)) {
    const path = join(root, page);
    writeFileSync(path, fillBlocks(readFileSync(path, "utf8"), results, writers));
  }
}

/** Throws if a block has an unknown name or no end. */
export function fillBlocks(page: string, results: Results, writers: Blocks): string {
  const [before, ...blocks] = page.split(OPENING);
  const filled = blocks.map((block) => {
    const name = block.slice(0, block.indexOf(" -->"));
    const end = block.indexOf(CLOSING);
    if (end < 0) throw new Error(`the block "${name}" lacks the line ${CLOSING}`);
    const write = writers[name];
    if (write === undefined) throw new Error(`there are no figures named "${name}"`);
    return `${name} -->\n${write(results)}\n${block.slice(end)}`;
  });
  return [before, ...filled].join(OPENING);
}
