/**
 * Builds the manual's site below a base path, and reads it in Chromium at the width of a laptop and
 * of a phone: each page, the search, the copy button, the dark theme and the habits of readers.
 *
 *   npm run suite -- site [--quick] [--no-build] [--screenshots DIR]
 *
 * `--quick` opens a fixed part of the pages, and types a fixed part of the messages. `--no-build`
 * reads the `site/dist` of this suite's last run.
 */
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { chromium } from "playwright-core";
import { readPages, SITE } from "../../../site/pages.ts";
import { serveSite } from "../../../site/serve.ts";
import { ROOT } from "../../lib/binaries.ts";
import { runCommand, say } from "../../lib/cluster/command.ts";
import { everyNth } from "../../lib/cluster/sample.ts";
import { needProgram, QUIET_CHROMIUM } from "../../lib/system-programs.ts";
import { checkCopying, checkDarkTheme, checkNavigation } from "./controls.ts";
import { checkFiles } from "./files.ts";
import { HABITS } from "./habits.ts";
import { checkPage } from "./pages.ts";
import { Reader } from "./reader.ts";
import { checkSearch } from "./search.ts";

const BASE = "/quord/";
const WIDTHS = [1366, 390];
/** The first page, Liquid's braces, generics, a diagram, Chinese, and wide tables with a picture. */
const QUICK_PAGES = [
  "index.md",
  "docs/reference/templates.md",
  "docs/reference/testing-api.md",
  "docs/guides/cluster.zh-CN.md",
  "README.md",
];

const { values } = parseArgs({
  options: {
    quick: { type: "boolean", default: false },
    "no-build": { type: "boolean", default: false },
    screenshots: { type: "string" },
  },
});
const executablePath = needProgram("chromium");

function build(): void {
  const run = (program: string, ...args: string[]): void =>
    void execFileSync(program, args, { stdio: "inherit" });
  run(process.execPath, join(SITE, "main.ts"), "--build", "--base", BASE);
  // `npm run check` cannot do this, since the root's `npm ci` does not install the site's packages.
  run(process.execPath, join(ROOT, "node_modules/typescript/bin/tsc"), "-p", SITE);
}

await runCommand("site", async () => {
  if (!values["no-build"]) build();
  const dir = join(SITE, "dist");
  const pages = readPages();
  const problems = checkFiles(dir, BASE, pages);
  say(`followed the links of ${pages.size} pages`);
  const url = await serveSite(dir, BASE, 0);
  const browser = await chromium.launch({ executablePath, args: [...QUIET_CHROMIUM] });
  const chosen = values.quick ? QUICK_PAGES : ["index.md", ...pages.keys()];
  const readAt = async (width: number, at: number): Promise<void> => {
    const reader = await Reader.open(browser, url, width, values.screenshots);
    for (const page of chosen) {
      await reader.check(page, () => checkPage(reader, page, pages.get(page) ?? ""));
    }
    await reader.check("navigation", () => checkNavigation(reader, pages));
    await reader.check("copying", () => checkCopying(reader, pages));
    for (const [name, check] of Object.entries(HABITS)) {
      await reader.check(name, () => check(reader));
    }
    await reader.check("dark theme", () => checkDarkTheme(reader));
    const step = values.quick || at > 0 ? 12 : 1;
    await reader.check("search", () => checkSearch(reader, pages, (all) => everyNth(all, step)));
    say(`read ${chosen.length} pages and searched, ${width} pixels wide`);
    problems.push(...reader.problems);
  };
  await Promise.all(WIDTHS.map(readAt));
  await browser.close();
  return problems;
});
