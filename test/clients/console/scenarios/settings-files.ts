import assert from "node:assert/strict";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Scenarios } from "../scenario.ts";

const LONG_NAMES = ["github.client-id", "github.client-name", "gitlab.client-id"].map(
  (end) => `spring.security.oauth2.client.registration.${end}`,
);

/** The long names of which a part lies outside their cell or row. */
const CLIPPED = `[...document.querySelectorAll(".text")].filter((name) => {
  const row = name.closest("td, [role=treeitem], li");
  if (!row || !name.textContent.includes("oauth2")) return false;
  const [inner, outer] = [name, row].map((one) => one.getBoundingClientRect());
  return inner.right > outer.right || inner.bottom > outer.bottom;
}).map((name) => name.textContent)`;

export const browserScenarios: Scenarios = {
  "an INI file in GBK gets in by the options that its refusals name": async (scenario) => {
    const { page, goto, client, screenshot, expectAccessible } = scenario;
    const text = "[a]\ntown=\xc9\xcf\xba\xa3\nb=1\nb=2\nport=80 ; http\n!include other.cnf";
    const file = { name: "my.cnf", mimeType: "text/plain", buffer: Buffer.from(text, "latin1") };
    const dialog = page.getByRole("dialog");
    await goto("/keys?prefix=ini/");
    await page
      .getByRole("button", { name: /^Import/ })
      .first()
      .click();
    await dialog.getByLabel("File", { exact: true }).setInputFiles(file);
    await dialog.getByText("as in “Encoding: gbk”").waitFor();
    await dialog.getByLabel("Encoding").fill("gbk");
    await dialog.getByText("choose “INI directives: Skip”").waitFor();
    await dialog.getByLabel("INI directives").selectOption("Skip");
    await dialog.getByText("choose “Repeated names: Store a list”").waitFor();
    await dialog.getByLabel("Repeated names").selectOption("Store a list");
    await dialog.getByText("“INI comments: Also after values”").waitFor();
    await expectAccessible();
    await screenshot("import-options");
    await dialog.getByLabel("INI comments").selectOption("Also after values");
    await dialog.getByText("“INI comments: Also after values”").waitFor({ state: "detached" });
    await dialog.getByRole("button", { name: "Import 3 changes" }).click();
    await dialog.waitFor({ state: "detached" });
    const entries = await Promise.all(
      ["town", "b", "port"].map((name) => client.get(`ini/a/${name}`)),
    );
    assert.deepEqual(
      entries.map((entry) => entry && Buffer.from(entry.bytes).toString()),
      ["上海", '["1","2"]', "80"],
    );
    await client.delete({ prefix: "ini/" });
  },

  "a file whose keys would mean something else gets in only if forced": async (scenario) => {
    const { page, goto, client } = scenario;
    const dialog = page.getByRole("dialog");
    await client.put("meaning/shop/workers", "4");
    await goto("/keys?prefix=meaning/");
    await page
      .getByRole("button", { name: /^Import/ })
      .first()
      .click();
    for (const [text, cause] of [
      ["paths[/admin/**]=staff\npaths[/**]=open", "the order of a map is not kept"],
      ["SHOP_WORKERS=8", "also in other keys, which would stay"],
    ] as const) {
      const file = { name: "a.properties", mimeType: "text/plain", buffer: Buffer.from(text) };
      await dialog.getByLabel("File", { exact: true }).setInputFiles(file);
      await dialog.getByText(cause).waitFor();
      assert.ok(await dialog.getByRole("button", { name: /^Import/ }).isDisabled());
    }
    await dialog.getByLabel("A changed meaning").selectOption("Store anyway");
    await dialog.getByRole("button", { name: "Import 1 change" }).click();
    await dialog.waitFor({ state: "detached" });
    assert.equal((await client.get("meaning/SHOP_WORKERS"))?.text, "8");
    await client.delete({ prefix: "meaning/" });
  },

  "the page reads a costly file in the Big5 of Hong Kong": async ({ page, goto, client }) => {
    const dialog = page.getByRole("dialog");
    const text = `A=\x88\x62\x88\x64\x88\xa3\x88\xa5\x9d\xef${"\n".repeat(1_000_001)}`;
    const file = { name: ".env", mimeType: "text/plain", buffer: Buffer.from(text, "latin1") };
    await goto("/keys?prefix=big5/");
    await page
      .getByRole("button", { name: /^Import/ })
      .first()
      .click();
    await dialog.getByLabel("File", { exact: true }).setInputFiles(file);
    await dialog.getByLabel("Encoding").fill("big5");
    await dialog.getByRole("button", { name: "Import 1 change" }).click();
    await dialog.waitFor({ state: "detached" });
    assert.equal((await client.get("big5/A"))?.text, "Ê\u0304Ê\u030cê\u0304ê\u030c嘅");
    await client.delete({ prefix: "big5/" });
  },

  "the page parses and writes files that are too costly for the console": async (scenario) => {
    const { page, goto, client } = scenario;
    const dialog = page.getByRole("dialog");
    // No console parses a file of more than a million lines.
    const text = `b: {c: '[1]'}\na: 上海\nlist:\n${"- 1\n".repeat(400_000)}${"\n".repeat(600_000)}`;
    const file = { name: "a.yaml", mimeType: "text/plain", buffer: Buffer.from(text) };
    page.setDefaultTimeout(120_000);
    await goto("/keys?prefix=costly/");
    await page
      .getByRole("button", { name: /^Import/ })
      .first()
      .click();
    await dialog.getByLabel("File", { exact: true }).setInputFiles(file);
    await dialog.getByText("Nothing was imported").waitFor();
    await dialog.getByLabel("A changed meaning").selectOption("Store anyway");
    await dialog.getByText("Nothing was imported").waitFor({ state: "detached" });
    await dialog.getByText("will be read as JSON").waitFor();
    await dialog.getByRole("button", { name: "Import 3 changes" }).click();
    await dialog.waitFor({ state: "detached" });
    assert.equal(`${Buffer.from((await client.get("costly/a"))!.bytes)}`, "上海");
    assert.equal((await client.get("costly/list"))!.bytes.length, 800_001);
    await client.delete("costly/list");

    const kvs = [{ key: btoa("costly/dumped"), value: btoa("yes"), mod_revision: 1 }];
    const header = { cluster_id: 1, member_id: 1, revision: 1, raft_term: 1 };
    const dump = JSON.stringify({ header, kvs, count: 1 }) + "\n".repeat(1_000_001);
    await page
      .getByRole("button", { name: /^Import/ })
      .first()
      .click();
    await dialog
      .getByLabel("File", { exact: true })
      .setInputFiles({ ...file, name: "dump.json", buffer: Buffer.from(dump) });
    await dialog.getByRole("combobox", { name: /^Format/ }).selectOption("json");
    await dialog.getByText("the file is a dump of etcd or Consul").waitFor();
    await dialog.getByRole("combobox", { name: /^Format/ }).selectOption("etcd");
    await dialog.getByRole("button", { name: "Import 1 change" }).click();
    await dialog.waitFor({ state: "detached" });
    assert.equal(`${Buffer.from((await client.get("costly/dumped"))!.bytes)}`, "yes");
    await client.delete("costly/dumped");

    // The console gives up only at very many keys, so its refusal is played here.
    const json = { status: 413, tooCostly: { folder: { key: "costly/" } } };
    await page.route("**/api/export?*", (route) =>
      route.fulfill({ status: 413, contentType: "application/problem+json", json }),
    );
    await page
      .getByRole("button", { name: /^Export/ })
      .first()
      .click();
    await dialog.getByText("2 keys").waitFor();
    assert.match(await dialog.getByRole("tabpanel").innerText(), /a: 上海.*b:.*c: \[1]/s);
    await client.delete({ prefix: "costly/" });
  },

  "Indent says when it turns a Java program's list into a text": async (scenario) => {
    const { page, goto, client, screenshot } = scenario;
    const warning = page.getByText("this list becomes a string");
    await client.put("indent/shop.hosts", '["a","b"]');
    await goto("/keys?key=indent/shop.hosts");
    await page.getByRole("button", { name: "Edit", exact: true }).click();
    const indent = page.getByRole("button", { name: "Indent" });
    await indent.waitFor();
    assert.equal(await warning.count(), 0);
    await indent.click();
    await warning.waitFor();
    await screenshot("indented-list");
    await client.delete({ prefix: "indent/" });
  },

  "long names are shown whole in the tree, the table and a comparison": async (scenario) => {
    const { page, goto, client, screenshot } = scenario;
    const expectWhole = async (view: string): Promise<void> => {
      await page.getByRole("table").getByText(LONG_NAMES[2]!).waitFor();
      await screenshot(`long-names-${view}`);
      assert.deepEqual(await page.evaluate(CLIPPED), []);
    };
    await client.put("names/server.port", "80");
    await goto("/keys?prefix=names/");
    await page.getByRole("treeitem").waitFor();
    for (const name of LONG_NAMES) await client.put(`names/${name}`, "shop");
    await page.getByRole("tree").getByText(LONG_NAMES[2]!).waitFor();
    await expectWhole("folder");
    await goto("/compare?from=names/&to=no-names/");
    await expectWhole("comparison");
    await client.delete({ prefix: "names/" });
  },

  "an import goes to a typed prefix, and reads a corrected file again": async (scenario) => {
    const { page, goto, client, screenshot, expectAccessible } = scenario;
    const dialog = page.getByRole("dialog");
    using folder = mkdtempDisposableSync(join(tmpdir(), "quord-import-"));
    const path = join(folder.path, "app.json");
    // Only for a file on the disk does the browser notice that it is the same file again.
    const choose = async (text: string): Promise<void> => {
      writeFileSync(path, text);
      await dialog.getByLabel("File", { exact: true }).setInputFiles(path);
    };
    await goto("/keys?prefix=shop/");
    await page.getByRole("button", { name: "Import" }).click();
    await choose('{"typed": }');
    await dialog.getByRole("alert").waitFor();
    await choose('{"typed": "wrong"}');
    await dialog.getByText("wrong").waitFor();
    writeFileSync(path, '{"typed": "half done"}');
    await dialog.getByLabel("Prefix").fill("brand/new");
    await dialog.getByText("Choose it again").waitFor();
    await choose('{"typed": "right"}');
    await dialog.getByText("brand/new/typed").waitFor();
    await expectAccessible();
    await screenshot("import-prefix");
    await dialog.getByRole("button", { name: "Import 1 change" }).click();
    await page.waitForURL(/prefix=brand\/new\/$/);
    assert.equal((await client.get("brand/new/typed"))?.text, "right");
    assert.equal(await client.get("shop/typed"), undefined);
    await client.delete({ prefix: "brand/" });
  },

  "the editors of a table and of a policy show a syntax error": async (scenario) => {
    const { page, goto, client, screenshot } = scenario;
    const dialog = page.getByRole("dialog");
    const expectMistake = async (name: string, text: string, format: string): Promise<void> => {
      await dialog.getByRole("textbox", { name: "Value" }).press("Control+a");
      await page.keyboard.press("Backspace");
      await page.keyboard.insertText(text);
      await dialog.getByText(`This is not valid ${format}: line 1`).waitFor();
      await screenshot(`syntax-${name}`, { keepsSize: true });
      await dialog.getByRole("button", { name: "Cancel" }).click();
    };
    page.on("dialog", (question) => void question.accept());
    await client.put("syntax/long.yaml", "a: 1\nb: 2\n");
    await client.put("syntax/short.json", "[1]");
    await goto("/keys?prefix=syntax/");
    await page.locator(".sheet-value").first().click();
    await expectMistake("row", "a: @b", "YAML");
    await page.getByRole("button", { name: "Add row" }).click();
    await dialog.getByLabel("Key", { exact: true }).fill("syntax/new.toml");
    await expectMistake("new-row", "a = b", "TOML");
    await page.locator(".sheet-value").last().click();
    await page.getByLabel("Value of syntax/short.json").fill("[1,");
    await page.getByRole("table").getByText("not valid JSON: line 1").waitFor();
    await screenshot("syntax-cell");
    await goto("/policies");
    await page.getByRole("button", { name: "New policy" }).first().click();
    await expectMistake("policy", "prefix: @b", "YAML");
    await client.delete({ prefix: "syntax/" });
  },
};
