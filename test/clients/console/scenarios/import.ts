/** An import beside the keys that are there already, and beside those that come later. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import type { Page } from "playwright-core";
import { button } from "../page-parts.ts";
import type { Scenarios } from "../scenario.ts";

async function choose(page: Page, name: string, text: string): Promise<void> {
  const file = { name, mimeType: "", buffer: Buffer.from(text) };
  await page.getByLabel("File", { exact: true }).setInputFiles(file);
}

export const scenarios: Scenarios = {
  "only a change of its own keys refuses the undo of an import or a deletion": async (scenario) => {
    const { page, client, goto, screenshot } = scenario;
    const values = () =>
      Promise.all(["a", "m", "z"].map(async (key) => (await client.get(`undone/${key}`))?.text));
    const importTwo = async (): Promise<void> => {
      await button(page, "Import").click();
      await choose(page, "two.json", '{"undone": {"a": "1", "z": "1"}}');
      await button(page, "Import 2 changes").click();
      await button(page, "Undo").hover();
    };
    await goto("/keys");
    await importTwo();
    await client.put("undone/m", "other");
    await button(page, "Undo").click();
    await page.getByText("Undone", { exact: true }).waitFor();
    assert.deepEqual(await values(), [undefined, "other", undefined]);
    await screenshot("import-undone");

    await importTwo();
    await client.put("undone/z", "later");
    await button(page, "Undo").click();
    await page.getByText("have changed meanwhile").waitFor();
    assert.deepEqual(await values(), ["1", "other", "later"]);

    await goto("/keys?prefix=undone/");
    await button(page, "Delete folder").click();
    await button(page, "Delete 3 keys").click();
    await button(page, "Undo").hover();
    await client.put("undone/new", "");
    await button(page, "Undo").click();
    await page.getByText("Undone", { exact: true }).waitFor();
    assert.deepEqual(await values(), ["1", "other", "later"]);
    assert.equal(await client.count({ prefix: "undone/" }), 4);
    await client.delete({ prefix: "undone/" });
  },

  "the undo of a folder's rename leaves other keys of both folders alone": async (scenario) => {
    const { page, client, goto } = scenario;
    await client.put("moving/old/a", "1");
    await goto("/keys?prefix=moving/old/");
    await button(page, "Rename folder").click();
    const dialog = page.getByRole("dialog");
    await dialog.getByLabel("New name").fill("moving/new/");
    await button(dialog, "Rename").click();
    await button(page, "Undo").hover();
    await client.put("moving/new/other", "2");
    await client.put("moving/old/other", "3");
    await button(page, "Undo").click();
    await page.getByText("Undone", { exact: true }).waitFor();
    const stored = async (key: string) => (await client.get(`moving/${key}`))?.text;
    const values = await Promise.all(["old/a", "new/a", "new/other", "old/other"].map(stored));
    assert.deepEqual(values, ["1", undefined, "2", "3"]);
    await client.delete({ prefix: "moving/" });
  },

  "a nested folder is exported as .properties, and imported into the same keys": async (
    scenario,
  ) => {
    const { page, client, goto, screenshot } = scenario;
    const keys = { "db/hosts": '["a","b"]', "db/port": "5432", "db/user": "null", name: "shop" };
    for (const [name, value] of Object.entries(keys)) await client.put(`nested/${name}`, value);
    await goto("/keys?prefix=nested/");
    await button(page, "Export").click();
    await page.getByRole("tab", { name: ".properties" }).click();
    await page.getByText("db.port=5432").waitFor();
    const downloaded = page.waitForEvent("download");
    await button(page, "Download").click();
    const download = await downloaded;
    const text = readFileSync(await download.path(), "utf8");

    await button(page, "Import").click();
    await choose(page, download.suggestedFilename(), text);
    await page.getByText("4 unchanged").waitFor();
    await page.getByText("The keys have these values already").waitFor();
    await screenshot("import-properties");
    await page.getByRole("dialog").getByRole("checkbox").check();
    await choose(page, download.suggestedFilename(), text.replace("5432", "6432"));
    await button(page, "Import 1 change").click();
    await page.getByText("Imported 1 change").waitFor();
    assert.equal((await client.get("nested/db/port"))?.text, "6432");
    assert.equal(await client.count({ prefix: "nested/" }), 4);
    await client.delete({ prefix: "nested/" });
  },
};
