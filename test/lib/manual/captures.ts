/** What the first group captures in each match. The pattern needs the flag `g`. */
export function captures(text: string, pattern: RegExp): string[] {
  return Array.from(text.matchAll(pattern), ([, found]) => found!);
}
