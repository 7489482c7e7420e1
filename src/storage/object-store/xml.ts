/** Just enough XML for S3's answers: elements without attributes, and character references. */

const NAMED: Readonly<Record<string, string>> = {
  amp: "&",
  lt: "<",
  gt: ">",
  quot: '"',
  apos: "'",
};

/** The raw content of each element with this name. */
export function elementsOf(xml: string, name: string): string[] {
  return xml
    .split(`<${name}>`)
    .slice(1)
    .map((rest) => rest.split(`</${name}>`, 1)[0]!);
}

/** The text of the first element with this name; empty if there is none. */
export function textOf(xml: string, name: string): string {
  return (elementsOf(xml, name)[0] ?? "").replace(/&(#?\w{1,8});/g, (whole, word: string) => {
    if (!word.startsWith("#")) return Object.hasOwn(NAMED, word) ? NAMED[word]! : whole;
    const rune = Number(word.replace("#x", "0x").replace("#", ""));
    return Number.isInteger(rune) && rune <= 0x10ffff ? String.fromCodePoint(rune) : whole;
  });
}

export function element(name: string, text: string): string {
  const escaped = text.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll(">", "&gt;");
  return `<${name}>${escaped}</${name}>`;
}
