/** Checks that the page of metrics has a row for each quord_* metric, and for no other. */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";

const ROOT = join(import.meta.dirname, "..");
const PAGE = "docs/reference/metrics.md";

const read = (path: string): string => readFileSync(join(ROOT, path), "utf8");

const namesIn = (text: string, pattern: RegExp): string[] =>
  Array.from(text.matchAll(pattern), ([, name]) => name!);

const source = globSync("src/**/*.ts", { cwd: ROOT, exclude: ["**/*.test.ts", "**/*testkit.ts"] })
  .map(read)
  .join("\n");

const defined = namesIn(source, /"(quord_\w+)"/g);
const listed = namesIn(read(PAGE), /^\| `(quord_\w+)` \|/gm);
const PROBLEMS: Readonly<Record<string, readonly string[]>> = {
  [`has no row in ${PAGE}`]: defined.filter((name) => !listed.includes(name)),
  [`has a row in ${PAGE}, but is no metric`]: listed.filter((name) => !defined.includes(name)),
  "is completed at run time, where this check misses it": namesIn(source, /`(quord_\w*)\$\{/g),
};
for (const [problem, names] of Object.entries(PROBLEMS)) {
  for (const name of names) console.error(`${name} ${problem}`);
  if (names.length > 0) process.exitCode = 1;
}
