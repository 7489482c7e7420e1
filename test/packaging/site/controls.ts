/** The sidebar, the table of contents, the copy button and the dark theme. */
import assert from "node:assert/strict";
import { addressOf, type Pages } from "../../../site/pages.ts";
import type { Reader } from "./reader.ts";

/** This guide has a diagram, a translation and blocks of commands. */
const GUIDE = "docs/guides/cluster.md";

export async function checkNavigation(reader: Reader, pages: Pages): Promise<void> {
  const { tab, url } = reader;
  await reader.visit(GUIDE);
  const links = await reader.read<string[]>(
    "[...document.querySelectorAll('.VPSidebar a, .VPNav a')].map((one) => one.href)",
  );
  const unlisted = [...pages.keys()].filter((page) => !links.includes(url + addressOf(page)));
  assert.deepEqual(unlisted, []);
  await tab.locator(".VPDocAsideOutline a").first().waitFor({ state: "attached" });
  // A click loads no new document, so a script must change the language.
  await tab.locator(".vp-doc a[href*='cluster.zh-CN']").click();
  await tab.waitForFunction("document.documentElement.lang === 'zh-CN'");
}

export async function checkCopying(reader: Reader, pages: Pages): Promise<void> {
  await reader.visit(GUIDE);
  const block = reader.tab.locator(".vp-doc div[class*='-sh']").first();
  await block.hover();
  await block.locator("button.copy").click();
  await reader.tab.waitForFunction("navigator.clipboard.readText()");
  const copied = await reader.read<string>("navigator.clipboard.readText()");
  const [, indent, commands] = /^( *)```sh\n([^]*?)\n *```/m.exec(pages.get(GUIDE)!)!;
  assert.equal(copied, commands!.replaceAll(new RegExp(`^${indent}`, "gm"), ""));
}

export async function checkDarkTheme(reader: Reader): Promise<void> {
  const { tab } = reader;
  await reader.visit(GUIDE);
  const background = (): Promise<string> =>
    reader.read("getComputedStyle(document.body).backgroundColor");
  const light = await background();
  await tab.locator(".diagram .for-light").first().scrollIntoViewIfNeeded();
  await reader.screenshot("diagram-light");
  if (reader.width < 768) await tab.locator(".VPNavBarHamburger").dispatchEvent("click");
  await tab.locator(".VPSwitchAppearance:visible").click();
  await tab.locator("html.dark").waitFor();
  await reader.visit(GUIDE);
  assert.notEqual(await background(), light, "the theme is not kept");
  await tab.locator(".diagram .for-dark").first().scrollIntoViewIfNeeded();
  assert.equal(await tab.locator(".diagram .for-light:visible").count(), 0);
  await reader.screenshot("diagram-dark");
}
