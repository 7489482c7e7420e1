/** What the views show after the tab's stream of changes has stopped for a while. */
import assert from "node:assert/strict";
import type { Page } from "playwright-core";
import { passwordOf } from "../data.ts";
import { button, setHidden } from "../page-parts.ts";
import type { Scenarios } from "../scenario.ts";
import { signedIn } from "../team-console.ts";

const feedOf = (page: Page) => page.getByRole("region", { name: "Latest changes" });

export const scenarios: Scenarios = {
  "a folder is unavailable while its role is revoked, and then follows again": async (scenario) => {
    const { client, kind } = scenario;
    await client.users.add("mover", passwordOf("mover"));
    await client.users.grantRole("mover", "shop-reader");
    await client.put("shop/moved/a", "before");
    const path = "/keys?prefix=shop/moved/";
    const { page, screenshot, process } = await signedIn(scenario, "mover", path);
    const feed = feedOf(page);
    await feed.getByText("live", { exact: true }).waitFor();
    await button(page, "before").waitFor();
    await client.users.revokeRole("mover", "shop-reader");
    // etcd checks the permission only when a watch opens, so the page notices at the next change.
    if (kind === "quord") await feed.getByText("not allowed").waitFor();
    await client.put("shop/moved/b", "meanwhile");
    await page.getByText("This needs the permission to read this folder").waitFor();
    await page.getByText("You may not list this folder").waitFor();
    assert.equal(await button(page, "before").count(), 0);
    if (kind === "quord") {
      assert.equal(await page.getByText("moved/b").count(), 0);
      await feed.getByRole("list").waitFor({ state: "detached" });
    }
    await screenshot("role-revoked");

    await client.users.grantRole("mover", "shop-reader");
    await button(page, "meanwhile").waitFor();
    await page.getByRole("treeitem", { name: "b", exact: true }).waitFor();
    await feed.getByText("shop/moved/b").waitFor();
    await client.put("shop/moved/a", "after");
    await button(page, "after").waitFor();
    await screenshot("role-granted");
    await client.users.delete("mover");
    await client.delete({ prefix: "shop/moved/" });
    await process.stop();
  },

  "the changes that a hidden tab has missed are listed once, in their order": async (scenario) => {
    const { page, client, goto, screenshot } = scenario;
    await goto("/keys?prefix=missed/");
    const feed = feedOf(page);
    await feed.getByText("live", { exact: true }).waitFor();
    await client.put("missed/first", "");
    await feed.getByText("missed/first").waitFor();
    for (const name of ["second", "third"]) {
      await setHidden(page, true);
      await feed.getByText("connecting").waitFor();
      await client.put(`missed/${name}`, "");
      await setHidden(page, false);
      await feed.getByText(`missed/${name}`).waitFor();
    }
    await client.put("missed/fourth", "");
    await feed.getByText("missed/fourth").waitFor();
    assert.deepEqual(
      await feed.locator(".key-name").allInnerTexts(),
      ["fourth", "third", "second", "first"].map((name) => `missed/${name}`),
    );
    await screenshot("feed-after-hiding");

    await Promise.all([page.waitForResponse(/v1\/watch/), goto("/history?prefix=missed/")]);
    await page.getByText("missed/fourth").waitFor();
    await client.put("missed/fifth", "");
    await button(page, "Show new changes").click();
    await page.getByText("missed/fifth").waitFor();
    await setHidden(page, true);
    await client.delete({ prefix: "missed/" });
    await setHidden(page, false);
    await button(page, "Show new changes").waitFor();
  },

  "a missed change is listed although other folders were busy after it": async (scenario) => {
    const { page, client, goto } = scenario;
    await goto("/keys?prefix=quiet/");
    const feed = feedOf(page);
    await feed.getByText("live", { exact: true }).waitFor();
    await client.put("quiet/heard", "");
    await feed.getByText("quiet/heard").waitFor();
    await setHidden(page, true);
    await feed.getByText("connecting").waitFor();
    await client.put("quiet/early", "");
    // The first page of etcd's history covers 1,000 revisions.
    for (let round = 0; round < 10; round++)
      await Promise.all(Array.from({ length: 100 }, () => client.put("busy", "")));
    await client.put("quiet/late", "");
    await setHidden(page, false);
    await feed.getByText("quiet/late").waitFor();
    assert.equal(await feed.getByText("quiet/early").count(), 1);
    await client.delete("busy");
    await client.delete({ prefix: "quiet/" });
  },
};
