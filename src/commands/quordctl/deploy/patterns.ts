/** Writes a flag with patterns that a message offers as the way out. */
import { posix } from "node:path";
import { shellWord } from "../../../common/command-line/index.ts";

/** A message has a line for at most this many files. */
export const SHOWN_MAX = 10;
/** These mean something in a pattern or in a list, or cannot be pasted. `?` matches each of them. */
const SPECIAL = /[*[\]\\,"\ufffd\p{Cc}]|\s$/gu;

/**
 * For example `--exclude=/a.yml,/b/c.yml`, as one word for a shell. `paths` lie within the folder.
 * With `mayWiden`, many files share one pattern for each folder and ending, such as `/b/*.yml`.
 */
export function flagFor(flag: string, paths: readonly string[], { mayWiden = false } = {}): string {
  const exact = paths.map((path) => `/${path.replaceAll(SPECIAL, "?")}`);
  const widen = (path: string): string =>
    posix.join(posix.dirname(path), `*${posix.extname(path)}`);
  const patterns = mayWiden && paths.length > SHOWN_MAX ? exact.map(widen) : exact;
  return `--${flag}=${shellWord([...new Set(patterns)].join(","))}`;
}
