import { isJson } from "./value-layout.ts";

export const TRAILING_COMMA = "JSON allows no comma after the last item: remove it";

/**
 * Names the line and the column of the first trailing comma, if such commas are all that keeps the
 * text from being JSON. It quotes nothing of the text, which may be a secret.
 */
export function trailingCommaProblem(text: string): string | undefined {
  if (!/^\s*[[{]/.test(text)) return undefined;
  let first: number | undefined;
  const repaired = text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"?|,(?=\s*[\]}])/g, (token, at: number) => {
    if (token !== ",") return token;
    first ??= at;
    return "";
  });
  if (first === undefined || !isJson(repaired)) return undefined;
  const lines = text.slice(0, first).split("\n");
  return `line ${lines.length}, column ${Array.from(lines.at(-1)!).length + 1}: ${TRAILING_COMMA}`;
}
