/**
 * The text without any of `characters` at its end. An expression such as `/0+$/` takes quadratic
 * time for this, because it begins again at each character of a run that is not at the end.
 */
export function trimEnd(text: string, characters: string): string {
  let end = text.length;
  while (end > 0 && characters.includes(text[end - 1]!)) end--;
  return text.slice(0, end);
}
