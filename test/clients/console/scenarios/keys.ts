import assert from "node:assert/strict";
import { gzipSync } from "node:zlib";
import type { Page } from "playwright-core";
import { eventually } from "../../../lib/until.ts";
import { putAll } from "../data.ts";
import type { Scenarios } from "../scenario.ts";

const row = (page: Page, name: string | RegExp) =>
  page.getByRole("treeitem", { name, exact: true });

/** Waits until the tree shows just these rows. */
function expectRows(page: Page, names: readonly string[]): Promise<void> {
  return eventually(async () =>
    assert.deepEqual(await page.getByRole("treeitem").allTextContents(), names),
  );
}

export const scenarios: Scenarios = {
  "the keyboard finds a key, and the first load is small": async (scenario) => {
    const { page, goto, screenshot, expectAccessible } = scenario;
    const files: Promise<Buffer>[] = [];
    page.on(
      "response",
      (each) =>
        /\/(assets|keys)/.test(each.url()) &&
        !each.url().includes("/v1/") &&
        files.push(each.body()),
    );
    await goto("/keys");
    await row(page, "maintenance").waitFor();
    const loaded = await Promise.all(files);
    const bytes = loaded.reduce((sum, file) => sum + gzipSync(file).length, 0);
    assert.ok(bytes > 10_000 && bytes <= 150_000, `${bytes} bytes`);
    assert.ok(!loaded.some((file) => file.includes("cm-scroller")), "the editor has come early");
    await expectAccessible();
    await screenshot("keys-top");
    await page.keyboard.press("/");
    await page.keyboard.type("POOLS");
    await page.getByText("No key matches").waitFor();
    await expectAccessible();
    await page.keyboard.press("Backspace");
    await expectRows(page, ["shop/db/pool-size"]);
    await screenshot("keys-search");
    await expectAccessible();
    for (const key of ["Enter", "Enter"]) await page.keyboard.press(key);
    await page.waitForURL(/key=shop\/db\/pool-size/);
    for (const key of ["/", "Escape"]) await page.keyboard.press(key);
    await row(page, "pool-size").and(page.locator("[aria-selected=true]")).waitFor();
    await row(page, "shop/").click();
    await row(page, "workers").waitFor();
    for (const key of ["Home", "ArrowRight"]) await page.keyboard.press(key);
    await row(page, "ttl").waitFor();
    for (const key of ["ArrowDown", "Enter"]) await page.keyboard.press(key);
    await page.waitForURL(/key=shop\/cache\/ttl/);
    await page.keyboard.press("Backspace");
    await row(page, "maintenance").waitFor();
    await row(page, "checkout.json").click();
    await page.getByText("timeoutMs").waitFor();
    await screenshot("keys");
    await page.getByRole("button", { name: "Switch to the dark theme" }).click();
    await page.locator("[data-theme=dark]").waitFor();
    await expectAccessible();
  },

  "odd keys stay text, and each has its link": async ({ page, goto, client, screenshot }) => {
    await client.put("odd/", "a key that ends with a slash");
    await goto("/keys?prefix=odd/");
    await row(
      page,
      /<img src=x onerror="window.hasRun=1"><b>\\x1b\[31m\\x07\\u202egnp.exe/,
    ).waitFor();
    await row(page, "(the folder's own key)").click();
    await page.getByText("a key that ends with a slash").waitFor();
    await page.getByRole("treeitem").filter({ hasText: "a\\xff\\xfe\\x00\\xc3(z" }).click();
    await page.reload();
    await page.getByText("a key that is not UTF-8").waitFor();
    await screenshot("keys-odd");
    await row(page, "/").click();
    await expectRows(page, ["../", "double"]);
    await row(page, "double").click();
    await page.getByText("a key that a URL would change").waitFor();
    assert.equal(await page.evaluate("window.hasRun ?? document.images.length"), 0);
    await client.delete("odd/");
  },

  "a large folder comes in pages, and a burst costs few requests": async (scenario) => {
    const { page, goto, client } = scenario;
    const name = (at: number) => String(at).padStart(4, "0");
    await putAll(client, 6000, (at) => `many/${name(at)}`);
    const lists: string[] = [];
    page.on("request", (each) => each.url().includes("delimiter") && lists.push(each.url()));
    await goto("/keys?prefix=many/");
    await row(page, "Next page").click();
    await expectRows(page, [
      "Previous page",
      ...Array.from({ length: 50 }, (_, at) => name(50 + at)),
      "Next page",
    ]);
    await page.getByText("live", { exact: true }).waitFor();
    await putAll(client, 6000, (at) => `many/${name(at)}`);
    await client.put("many/0075", "last");
    await page.locator(".feed li").first().getByText("many/0075").waitFor();
    assert.equal(await page.locator(".feed li").count(), 30);
    assert.ok((await page.locator("*").count()) < 2000);
    assert.ok(lists.length <= 4, lists.join("\n"));
    await page.getByRole("searchbox").fill("599");
    await expectRows(page, [
      ...Array.from({ length: 10 }, (_, at) => `599${at}`),
      ...[0, 1, 2, 3, 4, 5].map((at) => `${at}599`),
    ]);
    await page.getByRole("searchbox").fill("7");
    await row(page, /^Search the next [\d,]+ keys$/).click();
    await row(page, "Previous page").waitFor();
    await client.delete({ prefix: "many/" });
  },

  "changes appear by themselves, and the past stays": async (scenario) => {
    const { page, goto, client, screenshot, expectAccessible } = scenario;
    await goto("/keys?prefix=live/");
    await page.getByText("No keys here").waitFor();
    await expectAccessible();
    await client.put("live/a", "1");
    const { revision } = await client.put("live/sub/b", "1");
    await expectRows(page, ["sub/", "a"]);
    await client.delete({ prefix: "live/sub/" });
    await client.put("live/c", "1");
    await expectRows(page, ["a", "c"]);
    await page.locator(".feed li", { hasText: "deletedlive/sub/b" }).waitFor();
    if (scenario.kind === "quord")
      await page.locator(".feed li", { hasText: "live/croot" }).waitFor();
    // A mark lasts some seconds, so the key changes until the mark was seen.
    await eventually(async () => {
      await client.put("live/c", "2");
      assert.deepEqual(await page.locator("[data-changed=true]").last().allTextContents(), ["c"]);
    });
    await page.getByRole("button", { name: "As it was" }).click();
    await page.keyboard.type(`${revision}\n`);
    await expectRows(page, ["sub/", "a"]);
    assert.equal(await page.getByRole("button", { name: "New key" }).count(), 0);
    await screenshot("keys-past");
    await page.getByRole("link", { name: "Back to now" }).click();
    await expectRows(page, ["a", "c"]);
    await client.delete({ prefix: "live/" });
  },

  "a search finds keys by their values": async (scenario) => {
    const { page, goto, client, screenshot, expectAccessible } = scenario;
    await client.put("found/db", '{\n  "url": "postgres://shop@Old-Host:5432/shop"\n}');
    await client.put("found/jobs/mail", "smtp://old-host");
    await client.put("found/old-host", "only in the name");
    await goto("/keys?prefix=found/&q=old-host");
    await expectRows(page, ["old-host"]);
    await page.getByLabel("Search in values").check();
    await expectRows(page, ['db…gres://shop@Old-Host:5432/shop" }', "jobs/mailsmtp://old-host"]);
    await row(page, /^db/).click();
    await page.getByRole("heading", { name: "found/db" }).waitFor();
    await expectAccessible();
    await screenshot("keys-search-values");
    await page.getByRole("searchbox").fill("nowhere");
    await page.getByText("No value matches").waitFor();
    await client.delete({ prefix: "found/" });
  },

  "a user with few rights is shown the way to their keys": async ({ fixture, newTab }) => {
    const at = await fixture.consoleOf("carol");
    const { page, goto, screenshot, expectAccessible } = await newTab(at);
    await goto("/keys");
    const link = page.getByRole("link", { name: "shop/" });
    await link.waitFor();
    await expectAccessible();
    await screenshot("keys-denied");
    await link.click();
    await row(page, "workers").waitFor();
    await at.stop();
    await page.getByText("The console is unreachable.").waitFor();
  },

  "a lost cluster is told, and the page recovers": async (scenario) => {
    const { page, goto, client, fixture, screenshot } = scenario;
    await goto("/keys?prefix=back/");
    await page.getByText("live", { exact: true }).waitFor();
    const banner = page.getByText("The cluster is unreachable.");
    for (const node of fixture.cluster.nodes) node.pause();
    try {
      await banner.waitFor();
      await screenshot("keys-lost");
    } finally {
      for (const node of fixture.cluster.nodes) node.resume();
    }
    await eventually(() => client.put("back/again", "1"));
    await banner.waitFor({ state: "detached" });
    await expectRows(page, ["again"]);
    await client.delete("back/again");
  },
};
