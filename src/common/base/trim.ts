/**
 * The text without any of `characters` at its end. An expression such as `/0+$/` takes quadratic
 * time for this, because it begins again at each character of a run that is not at the end.
 */
export function trimEnd(text: string, characters: string): string {
  let end = text.length;
  while (end > 0 && characters.includes(text[end - 1]!)) end--;
  return text.slice(0, end);
}

/**
 * The text's first `charsMax` UTF-16 units, and "…" if there were more. Half a surrogate pair
 * becomes U+FFFD, so that the result can be encoded.
 */
export function shortened(text: string, charsMax: number): string {
  return (text.length > charsMax ? `${text.slice(0, charsMax)}…` : text).toWellFormed();
}
