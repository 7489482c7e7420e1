/** Copies the pages to the stage, adds the diagrams and the search's data, and runs VitePress. */
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { build, createMarkdownRenderer } from "vitepress";
import { drawDiagram } from "./diagrams.ts";
import { markdownOptions } from "./markdown.ts";
import { navigationOf } from "./navigation.ts";
import { readPages, REPOSITORY, SITE, STAGE } from "./pages.ts";
import type { Section } from "./search/ranking.ts";
import { sectionsOf } from "./search/sections.ts";

function stage(path: string, text: string): void {
  mkdirSync(dirname(join(STAGE, path)), { recursive: true });
  writeFileSync(join(STAGE, path), text);
}

/** `base` begins and ends with a slash. */
export async function buildSite(outDir: string, base: string): Promise<void> {
  rmSync(STAGE, { recursive: true, force: true });
  cpSync(join(REPOSITORY, "docs"), join(STAGE, "docs"), { recursive: true });
  // The first page moves up to the root, so its links lose their `../`.
  stage("index.md", readFileSync(join(SITE, "index.md"), "utf8").replaceAll("](../", "]("));
  cpSync(join(SITE, "icon.svg"), join(STAGE, "public/icon.svg"));
  const pages = readPages();
  const entries = navigationOf(pages).flatMap(({ items }) => items);
  const md = await createMarkdownRenderer(STAGE, markdownOptions(pages), base);
  const sections: Section[] = [];
  for (const [page, markdown] of pages) {
    stage(page, markdown);
    const tokens = md.parse(markdown, { relativePath: page });
    const question = entries.find((entry) => entry.page === page)?.question ?? "";
    sections.push(...sectionsOf(page, tokens, question));
    for (const { content } of tokens.filter(({ info }) => info === "mermaid")) {
      await drawDiagram(content).catch((cause: unknown) => {
        throw new Error(`a diagram of ${page} cannot be drawn`, { cause });
      });
    }
  }
  stage("public/search.json", JSON.stringify(sections));
  process.env["QUORD_SITE_BASE"] = base;
  await build(SITE, { outDir });
}
