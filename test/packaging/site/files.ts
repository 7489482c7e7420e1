/** Checks the built files without a browser, so that the quick run also covers all pages. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { addressOf, type Pages } from "../../../site/pages.ts";
import { anchorsOf } from "../../../tools/links.ts";
import { captures } from "../../lib/manual/captures.ts";

const ORIGIN = "http://site.invalid";

/** Each link leads to a file and an anchor, and the anchors of the headings are GitHub's. */
export function checkFiles(dir: string, base: string, pages: Pages): string[] {
  const addresses = ["index.md", ...pages.keys()].map(addressOf);
  const htmls = new Map(addresses.map((one) => [one, readFileSync(join(dir, one), "utf8")]));
  const isBroken = (link: string, from: string): boolean => {
    const { origin, pathname, hash } = new URL(link, ORIGIN + base + from);
    if (origin !== ORIGIN) return false;
    const file = pathname.slice(base.length) || "index.html";
    if (!pathname.startsWith(base) || !existsSync(join(dir, file))) return true;
    return hash !== "" && !htmls.get(file)?.includes(` id="${decodeURIComponent(hash.slice(1))}"`);
  };
  const problems = [...htmls].flatMap(([address, html]) =>
    captures(html, /<[a-z][^<>]{0,300} (?:href|src)="([^"]+)"/g)
      .filter((link) => isBroken(link, address))
      .map((link) => `${address}: the link ${link} is broken`),
  );
  for (const [address, html] of htmls) {
    for (const source of captures(html, /<[a-z][^<>]{0,300} src="((?:[a-z]+:)?\/\/[^"]+)"/g))
      problems.push(`${address} loads ${source} from another host`);
  }
  for (const [page, markdown] of pages) {
    const ours = captures(htmls.get(addressOf(page))!, /<h\d id="([^"]*)"/g);
    const missing = [...anchorsOf(markdown)].filter((anchor) => !ours.includes(anchor));
    problems.push(...missing.map((anchor) => `${page}: GitHub's anchor #${anchor} is missing`));
  }
  return problems;
}
