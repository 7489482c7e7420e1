/** The parts of a refusal of some files: a line for each, and a flag whose patterns name all. */
import { posix } from "node:path";
import { counted } from "../../../common/base/index.ts";
import { type Advice, shellWord } from "../../../common/command-line/index.ts";

/** A message has a line for at most this many files. */
const SHOWN_MAX = 10;
/** These mean something in a pattern or a list, or may break a line. `?` matches each of them. */
const SPECIAL = /[*[\]\\,"\ufffd\p{Cc}\s]/gu;

/** `lines` has one line for each file, and is not empty. */
export function linesFor(lines: readonly string[]): Advice {
  const hidden = lines.length - SHOWN_MAX;
  const more = hidden > 0 ? [`and ${counted(hidden, "other file")}`] : [];
  return [lines[0]!, ...lines.slice(1, SHOWN_MAX), ...more];
}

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
