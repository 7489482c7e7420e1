/** The sidebar, made from the sections and tables of the manual's index. */
import { addressOf, type Pages, resolveLink, titleOf } from "./pages.ts";

const INDEX = "docs/README.md";
const LINK = /\[([^\]]{1,200})\]\(([^()\s]{1,300})\)/g;

export interface Entry {
  readonly page: string;
  /** HTML. */
  readonly text: string;
  readonly link: string;
  /** What the index says that the page answers. Empty if no row begins with the page. */
  readonly question: string;
}

export interface Group {
  readonly text: string;
  readonly items: Entry[];
}

/** Each page is in one group. The last groups have the pages that no row of the index links to. */
export function navigationOf(pages: Pages): Group[] {
  const listed = new Set([INDEX]);
  const entry = (page: string, text = titleOf(pages.get(page)!), question = ""): Entry[] => {
    if (listed.has(page)) return [];
    listed.add(page);
    return [{ page, text: asHtml(text), link: `/${addressOf(page)}`, question }];
  };
  const sections = pages.get(INDEX)!.split(/^## /m).slice(1);
  const leading = new Set(sections.flatMap(rowsOf).flatMap(([name]) => pagesIn(name!, pages)));
  const groups = sections.map((section): Group => {
    const items = rowsOf(section).flatMap(([name = "", question = ""]) => {
      const own = pagesIn(name, pages);
      // A row's name fits the page only if the row links to one whole page.
      const isNamed = own.length === 1 && !name.includes("#");
      const further = pagesIn(question, pages).filter((page) => !leading.has(page));
      const named = isNamed ? entry(own[0]!, plain(name), plain(question)) : [];
      return named.concat(own.concat(further).flatMap((page) => entry(page)));
    });
    return { text: asHtml(section.split("\n")[0]!), items };
  });
  const chinese = [...pages.keys()].filter((page) => page.endsWith(".zh-CN.md"));
  groups.push({ text: "简体中文", items: chinese.flatMap((page) => entry(page)) });
  groups.push({ text: "More pages", items: [...pages.keys()].flatMap((page) => entry(page)) });
  return groups.filter(({ items }) => items.length > 0);
}

function rowsOf(section: string): string[][] {
  const rows = section.split("\n").filter((line) => line.startsWith("|"));
  return rows.map((row) => row.slice(1).split("|"));
}

function pagesIn(cell: string, pages: Pages): string[] {
  return [...cell.matchAll(LINK)].flatMap(
    ([, , link]) => resolveLink(INDEX, link!, pages)?.pages ?? [],
  );
}

const plain = (cell: string): string => cell.replaceAll(LINK, "$1").trim();

const asHtml = (text: string): string =>
  text.replaceAll("`", "").replaceAll("&", "&amp;").replaceAll("<", "&lt;");
