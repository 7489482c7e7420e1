/**
 * `node tools/map-stack.ts < LOG`: prints a log or a stack with positions in the sources in place
 * of positions in the bundles. `dist/` must be a build of the commit that wrote the stack.
 */
import { existsSync, readFileSync } from "node:fs";
import { SourceMap } from "node:module";
import { basename, dirname, join, relative } from "node:path";
import { text } from "node:stream/consumers";

const ROOT = join(import.meta.dirname, "..");

const maps = new Map<string, SourceMap>();

/** Maps each position in the text, and unfolds the stacks that JSON has put into one line. */
export function mapStack(log: string): string {
  const unfolded = log.replaceAll("\\n", "\n").replaceAll("\\t", "\t");
  return unfolded.replace(/[^\s"()]+/g, (word) => sourceOf(word) ?? word);
}

/**
 * Returns `source:line` if the word is `bundle:line:column`. The source's column is left out,
 * because the build inserts text into the lines that call the logger.
 */
function sourceOf(word: string): string | undefined {
  const [, bundle, line, column] = /^([^:]+\.cjs):(\d+):(\d+)$/.exec(basename(word)) ?? [];
  if (bundle === undefined) return undefined;
  const file = join(ROOT, "dist", bundle === "tools.cjs" ? "snapshot" : "", `${bundle}.map`);
  if (!existsSync(file)) return undefined;
  if (!maps.has(file)) maps.set(file, new SourceMap(JSON.parse(readFileSync(file, "utf8"))));
  const origin = maps.get(file)!.findOrigin(Number(line), Number(column));
  if (!("fileName" in origin)) return undefined;
  return `${relative(ROOT, join(dirname(file), origin.fileName))}:${origin.lineNumber}`;
}

if (import.meta.main) process.stdout.write(mapStack(await text(process.stdin)));
