/** What readers of other documentation sites have reported as broken. */
import assert from "node:assert/strict";
import type { Page } from "playwright-core";
import type { Reader } from "./reader.ts";

const GUIDE = "docs/guides/cluster.md";
const CHINESE = "docs/guides/cluster.zh-CN";

/** VitePress scrolls in the frame after a change, and the event of the scroll comes still later. */
async function settle(tab: Page): Promise<void> {
  for (let frame = 0; frame < 6; frame++) await tab.evaluate("new Promise(requestAnimationFrame)");
}

async function searchFor(reader: Reader, text: string): Promise<void> {
  await reader.visit("index.md");
  await reader.tab.keyboard.press("/");
  await reader.tab.keyboard.insertText(text);
  await reader.tab.locator("#search-hit-1").waitFor();
}

async function checkInputMethod(reader: Reader): Promise<void> {
  const { tab } = reader;
  await searchFor(reader, "集群");
  const session = await tab.context().newCDPSession(tab);
  await session.send("Input.imeSetComposition", { text: "zu", selectionStart: 2, selectionEnd: 2 });
  await tab.keyboard.press("ArrowDown");
  const selected = (): Promise<string | null> =>
    tab.locator("#search-hits [aria-selected=true]").getAttribute("id");
  assert.equal(await selected(), "search-hit-0", "an arrow key chooses a hit, not a character");
  await tab.keyboard.press("Enter");
  assert.equal(await tab.locator("dialog").isVisible(), true, "Enter leaves the search");
  await session.send("Input.insertText", { text: "租约" });
  // While this session is open, Chromium forgets the emulated medium at each navigation.
  await session.detach();
  await tab.keyboard.press("ArrowDown");
  assert.equal(await selected(), "search-hit-1");
  await tab.keyboard.press("ArrowUp");
  assert.equal(await selected(), "search-hit-0");
}

/** An input method for Chinese can also type Latin letters in their wide forms. */
async function checkWideLetters(reader: Reader): Promise<void> {
  await searchFor(reader, "lease");
  const hits = reader.tab.locator("#search-hits strong");
  const expected = await hits.allTextContents();
  await reader.tab.locator("dialog input").fill("ｌｅａｓｅ");
  await reader.tab.locator("[data-query='ｌｅａｓｅ']").waitFor({ state: "attached" });
  assert.deepEqual(await hits.allTextContents(), expected, "wide letters find other hits");
}

async function checkNewTab(reader: Reader): Promise<void> {
  const { tab } = reader;
  await searchFor(reader, "lease");
  const opened = tab.context().waitForEvent("page");
  await tab.locator("#search-hit-0").click({ modifiers: ["ControlOrMeta"] });
  await (await opened).close();
  assert.equal(await tab.locator("dialog").isVisible(), true, "the other hits are gone");
  await tab.locator("#search-hit-1").click();
  assert.equal(await tab.locator("dialog").isVisible(), false, "the search stays open");
}

async function checkAnchors(reader: Reader): Promise<void> {
  const { tab, url } = reader;
  const expectHeading = async (id: string): Promise<void> => {
    await tab.waitForFunction("document.querySelector('#app').__vue_app__ !== undefined");
    await settle(tab);
    const { y } = (await tab.locator(`[id="${id}"]`).boundingBox())!;
    assert.ok(y >= 64 && y < 200, `the heading ${id} is ${y} pixels from the top`);
  };
  await tab.goto(`${url}${CHINESE}.html#2-启动节点`);
  await expectHeading("2-启动节点");
  // As in the address bar, this loads no new document, and the browser scrolls by itself.
  await tab.goto(`${url}${CHINESE}.html#1-签发证书`);
  await expectHeading("1-签发证书");
}

async function checkHistory(reader: Reader): Promise<void> {
  const { tab } = reader;
  const scrollTo = async (y: number): Promise<void> => {
    await settle(tab);
    await tab.evaluate(`scrollTo(0, ${y})`);
    await settle(tab);
  };
  const placeIn = async (language: string): Promise<number> => {
    await tab.locator(`html[lang=${language}]`).waitFor();
    await settle(tab);
    return reader.read("Math.round(scrollY)");
  };
  await reader.visit(GUIDE);
  await scrollTo(700);
  await tab.locator(".vp-doc a[href*='cluster.zh-CN']").dispatchEvent("click");
  await placeIn("zh-CN");
  await scrollTo(900);
  await tab.goBack();
  const back = await placeIn("en");
  await tab.goForward();
  const forward = await placeIn("zh-CN");
  await scrollTo(500);
  await tab.locator(".vp-doc .header-anchor").last().dispatchEvent("click");
  await settle(tab);
  await tab.goBack();
  const backFromAnchor = await placeIn("zh-CN");
  assert.deepEqual([back, forward, backFromAnchor], [700, 900, 500]);
}

async function checkTranscript(reader: Reader): Promise<void> {
  await reader.visit("docs/guides/history.md");
  const block = reader.tab.locator(".vp-doc div[class*='-console']").first();
  await block.hover();
  const hasButton = await block.locator("button.copy").isVisible();
  assert.equal(hasButton, false, "a button copies prompts and output as if they were commands");
}

async function checkPrinting(reader: Reader): Promise<void> {
  const { tab } = reader;
  const isDark = "document.documentElement.classList.contains('dark')";
  await tab.emulateMedia({ colorScheme: "dark", media: "print" });
  await reader.visit(GUIDE);
  const cutOff = await reader.read(`[...document.querySelectorAll(".vp-doc :is(pre, table)")]
    .filter((one) => one.scrollWidth > one.clientWidth).length`);
  const bars = await tab.locator(":is(.VPNav, .VPLocalNav, .VPSidebar):visible").count();
  await tab.evaluate(`addEventListener("beforeprint", () => (window.onPaper = ${isDark}))`);
  await tab.pdf({ pageRanges: "1" });
  const dark = await reader.read(`({ onPaper, afterwards: ${isDark} })`);
  await tab.emulateMedia({ colorScheme: "light", media: null });
  assert.deepEqual(dark, { onPaper: false, afterwards: true });
  assert.deepEqual({ cutOff, bars }, { cutOff: 0, bars: 0 });
}

/** The tab is a new one, since a reader notes the status 404 as a problem. */
async function checkAddresses({ tab: first, url }: Reader): Promise<void> {
  const tab = await first.context().browser()!.newPage();
  await tab.goto(`${url}docs/no/such/page.html`);
  const home = await tab.locator(".NotFound a").getAttribute("href");
  assert.equal(home, new URL(url).pathname);
  const response = await tab.goto(url.slice(0, -1));
  assert.equal(response!.status(), 200, "the base is not found without its last slash");
  await tab.close();
}

async function checkWithoutScripts({ tab: first, url }: Reader): Promise<void> {
  const tab = await first.context().browser()!.newPage({ javaScriptEnabled: false });
  await tab.goto(`${url}${CHINESE}.html`);
  assert.equal(await tab.locator(".diagram img:visible").count(), 1);
  assert.equal(await tab.locator(".VPSidebar a:not(:visible)").count(), 0, "links are folded away");
  assert.equal(await tab.locator(".search-button").isVisible(), false, "a dead button is shown");
  await tab.close();
}

export const HABITS: Readonly<Record<string, (reader: Reader) => Promise<void>>> = {
  "input method": checkInputMethod,
  "wide letters": checkWideLetters,
  "a hit in a new tab": checkNewTab,
  anchors: checkAnchors,
  "back and forward": checkHistory,
  transcript: checkTranscript,
  printing: checkPrinting,
  addresses: checkAddresses,
  "no scripts": checkWithoutScripts,
};
