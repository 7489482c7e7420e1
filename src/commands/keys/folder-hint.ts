import { quoteText } from "../../common/base/index.ts";
import { bytesAsText, shellWord } from "../../common/command-line/index.ts";
import type { Init, KeyRange } from "../../wire/proto/index.ts";

/** The key of a range that is a single key; undefined for any other range. */
export function singleKey({ key, rangeEnd }: Init<KeyRange>): string | undefined {
  return key === undefined || rangeEnd?.length ? undefined : bytesAsText(key);
}

/** The prefix that `shop`, `shop/` and `shop/*` stand for. The slash keeps `shopping` out of it. */
export function folderMeant(key: string): string {
  if (key.endsWith("*")) return key.slice(0, -1);
  return key.endsWith("/") ? key : `${key}/`;
}

/** A line that says how to name a folder in place of one key. */
export function folderHint(key: string, folder = folderMeant(key)): string {
  const word = shellWord(folder);
  const words = folder.startsWith("-") ? `--prefix -- ${word}` : `${word} --prefix`;
  return `Note: ${quoteText(key)} names one key. For all keys below it, write: ${words}\n`;
}
