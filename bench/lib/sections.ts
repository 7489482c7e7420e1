/** Parts of docs/reference/benchmarks.md: the figures of single servers, then sections. */
import { readFileSync, writeFileSync } from "node:fs";
import { availableParallelism, cpus } from "node:os";
import { join } from "node:path";
import { ROOT } from "../../test/lib/binaries.ts";

export const PAGE = join(ROOT, "docs/reference/benchmarks.md");
export const OBJECTS_PAGE = join(ROOT, "docs/reference/benchmarks-objects.md");

/** The machine, as each section names it: "2 cores (MODEL)". */
export const CORES = `${availableParallelism()} cores (${cpus()[0]?.model ?? "unknown processor"})`;

/** Returns the page with a new introduction and the same sections. */
export function replaceIntroduction(page: string, introduction: string): string {
  const at = page.indexOf("\n## ");
  return at < 0 ? introduction : introduction + page.slice(at);
}

/** Returns the page with the section of this heading replaced, or added at the end. */
export function replaceSection(page: string, heading: string, body: string): string {
  const section = `\n## ${heading}\n\n${body.trim()}\n`;
  const at = page.indexOf(`\n## ${heading}\n`);
  if (at < 0) return page + section;
  const next = page.indexOf("\n## ", at + 1);
  return page.slice(0, at) + section + (next < 0 ? "" : page.slice(next));
}

export function writeSection(heading: string, body: string, page = PAGE): void {
  writeFileSync(page, replaceSection(readFileSync(page, "utf8"), heading, body));
}
