/** A change of a source file, which a check applies to a copy. */
export interface Edit {
  readonly file: string;
  /** A text must occur exactly once in the file, and a regular expression at least once. */
  readonly find: string | RegExp;
  /** As in `String.replace`, `$&` stands for what was found. */
  readonly replace: string;
}

/** Applies the edits of one file in order. Throws if one has no place, or an ambiguous one. */
export function applyEdits(source: string, edits: readonly Edit[]): string {
  let text = source;
  for (const { file, find, replace } of edits) {
    const fits = typeof find === "string" ? text.split(find).length === 2 : text.search(find) >= 0;
    if (!fits) throw new Error(`${file} has no single place for the edit of: ${find}`);
    text = text.replace(find, replace);
  }
  return text;
}
