/**
 * Keeps the stored results and the pages in step. A page marks each generated block with the lines
 * `<!-- figures: NAME -->` and `<!-- /figures -->`.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Language } from "./labels.ts";
import { BENCHMARKS_PAGE, renderBlock } from "./render.ts";
import type { Results } from "./results.ts";

export const RESULTS_FILE = "bench/figures/results.json";
export const PAGES: Readonly<Record<string, Language>> = {
  "README.md": "en",
  "README.zh-CN.md": "zh",
  [BENCHMARKS_PAGE]: "en",
};

const OPENING = "<!-- figures: ";
const CLOSING = "<!-- /figures -->";

export function readResults(root: string): Results {
  return JSON.parse(readFileSync(join(root, RESULTS_FILE), "utf8")) as Results;
}

/** Stores the results, and rewrites the blocks of all pages. */
export function publish(root: string, results: Results): void {
  // Each figure gets one line, so that a diff shows what has changed.
  const json = JSON.stringify(results, undefined, 2).replaceAll(/\n {8}|\n {6}(?=\})/g, " ");
  writeFileSync(join(root, RESULTS_FILE), `${json}\n`);
  for (const [page, language] of Object.entries(PAGES)) {
    const path = join(root, page);
    writeFileSync(path, fillBlocks(readFileSync(path, "utf8"), results, language));
  }
}

/** Throws if a block has an unknown name or no end. */
export function fillBlocks(page: string, results: Results, language: Language): string {
  const [before, ...blocks] = page.split(OPENING);
  const filled = blocks.map((block) => {
    const name = block.slice(0, block.indexOf(" -->"));
    const end = block.indexOf(CLOSING);
    if (end < 0) throw new Error(`the block "${name}" lacks the line ${CLOSING}`);
    return `${name} -->\n${renderBlock(name, results, language)}\n${block.slice(end)}`;
  });
  return [before, ...filled].join(OPENING);
}
