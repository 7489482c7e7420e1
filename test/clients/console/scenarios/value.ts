import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import type { Page, Route } from "playwright-core";
import { lease as leases } from "../../../../src/client/core/index.ts";
import type { Client } from "../../../../src/client/sdk/index.ts";
import { Space } from "../../../../src/client/sdk/space.ts";
import { until } from "../../../lib/until.ts";
import { HOSTILE, INVALID_UTF8 } from "../data.ts";
import { button, editor } from "../page-parts.ts";
import type { Scenarios } from "../scenario.ts";

const pane = (page: Page) => page.getByRole("region", { name: "Key and value" });
const dialog = (page: Page) => page.getByRole("dialog");
const urlOf = (key: string) => `/keys?prefix=${key.replace(/[^/]*$/, "")}&key=${key}`;

/** The stored value, with one character for each byte. */
async function stored(client: Client, key: string): Promise<string | undefined> {
  const entry = await client.get(key);
  return entry && Buffer.from(entry.bytes).toString("latin1");
}

/** Opens the editor, presses keys, and types a text. */
async function edit(page: Page, keys: readonly string[], text: string): Promise<void> {
  await button(page, "Edit").click();
  await editor(page).waitFor();
  for (const key of keys) await page.keyboard.press(key);
  await page.keyboard.type(text);
}

async function save(page: Page): Promise<void> {
  await dialog(page).getByRole("button", { name: "Save" }).click();
  await button(page, "Edit").waitFor();
}

async function reviewAndSave(page: Page): Promise<void> {
  await page.keyboard.press("Control+s");
  await save(page);
}

export const scenarios: Scenarios = {
  "a new key gets a TTL, and keeps it under a new name": async (scenario) => {
    const { page, client, goto, screenshot, expectAccessible } = scenario;
    await client.put("named/taken", "theirs");
    await goto("/keys?prefix=named/");
    await button(page, "New key").click();
    await dialog(page).getByLabel("Key").fill("named/first");
    await dialog(page).getByLabel("TTL").fill("soon");
    await page.getByText("A TTL is a whole number").waitFor();
    assert.ok(await button(page, "Create").isDisabled());
    await dialog(page).getByLabel("TTL").fill("2h");
    await screenshot("value-ttl");
    await button(page, "Create").click();
    await pane(page).getByRole("heading", { name: "named/first" }).waitFor();
    const lease = await pane(page).locator("a.mono").innerText();
    const { rpc } = Space.coreOf(client);
    assert.equal(
      (await rpc.call(leases.timeToLive, { ID: BigInt(`0x${lease}`) })).grantedTTL,
      7200,
    );

    await button(page, "Rename").click();
    const rename = async (name: string) => {
      await dialog(page).getByLabel("New name").fill(name);
      await page.keyboard.press("Enter");
    };
    await rename("named/taken");
    await dialog(page).getByText("exists already").waitFor();
    await expectAccessible();
    await screenshot("value-rename");
    await rename("named/sub/second");
    await pane(page).getByRole("heading", { name: "named/sub/second" }).waitFor();
    await pane(page).getByText(lease).waitFor();
    assert.equal(await client.get("named/first"), undefined);
    await button(page, "Undo").last().click();
    await pane(page).getByRole("heading", { name: "named/first" }).waitFor();
    assert.equal(await client.get("named/sub/second"), undefined);

    await button(page, "Rename folder").click();
    await dialog(page).getByLabel("New name").fill("renamed");
    await dialog(page).getByText("belongs to a running program").waitFor();
    await page.keyboard.press("Escape");
    await client.put("named/first", "without a lease");
    await button(page, "Rename folder").click();
    await dialog(page).getByText("2 keys").waitFor();
    await screenshot("value-rename-folder");
    await rename("renamed");
    await page.waitForURL(/prefix=renamed\/$/);
    assert.equal(await stored(client, "renamed/taken"), "theirs");
    await client.delete({ prefix: "renamed/" });
  },

  "a value is shown in its forms, and follows changes": async (scenario) => {
    const { page, client, kind, goto, screenshot, expectAccessible } = scenario;
    const scripts: string[] = [];
    page.on("request", (request) => scripts.push(request.url()));
    await goto(urlOf("shop/checkout.json"));
    await pane(page).getByText('"timeoutMs"').waitFor();
    assert.equal(await pane(page).getByText("alice").count(), kind === "quord" ? 1 : 0);
    assert.ok(!scripts.some((url) => url.includes("code-mirror")));
    await expectAccessible();
    await screenshot("value");
    await page.getByRole("tab", { name: "YAML" }).click();
    await pane(page).getByText("timeoutMs: 8000").waitFor();
    await page.getByRole("tab", { name: "Hex" }).click();
    await pane(page).getByText("7b 0a 20 20").waitFor();

    await goto(urlOf("/registry/deployments/shop/cart"));
    const object = page.getByRole("region", { name: "Kubernetes object" });
    assert.match(await object.innerText(), /Deployment\s+cart\s+in shop/);
    await screenshot("value-kubernetes");

    await goto(urlOf("edit/live"));
    await pane(page).getByText("This key does not exist").waitFor();
    await client.put("edit/live", "now it does");
    await pane(page).getByText("now it does").waitFor();
  },

  "a save keeps the lease and every untouched byte": async (scenario) => {
    const { page, client, goto, screenshot, expectAccessible } = scenario;
    const odd = Buffer.concat([Buffer.from(HOSTILE), INVALID_UTF8]).toString("latin1");
    const value = `\xef\xbb\xbffirst\r\n${odd}\nlone\rCR\r\n\r\nno final line end`;
    const lease = await client.lease({ ttl: 600 });
    await client.put("edit/odd", Buffer.from(value, "latin1"), { lease });
    await goto(urlOf("edit/odd"));
    await pane(page).getByText('<img src=x onerror="window.hasRun=1">').waitFor();
    await edit(page, ["End"], "/");
    await page.keyboard.press("ArrowRight");
    await page.keyboard.type("é");
    await expectAccessible();
    await screenshot("value-edit");
    await button(page, "Review changes").click();
    await dialog(page).getByText("The key keeps its lease.").waitFor();
    await expectAccessible();
    await screenshot("value-review");
    await save(page);
    await button(page, "Undo").click();
    await until(async () => (await stored(client, "edit/odd")) === value);
    const revision = (await client.get("edit/odd"))!.modRevision - 1;
    const saved = (await client.get("edit/odd", { revision }))!;
    const changed = value.replace("first\r\n", "first/\r\n\xc3\xa9");
    assert.equal(Buffer.from(saved.bytes).toString("latin1"), changed);
    assert.equal(saved.lease, lease.id);
    assert.equal(await page.evaluate("window.hasRun"), undefined);
  },

  "binary values and those of 1.5 MB are edited, too": async ({ page, client, goto }) => {
    await client.put("edit/binary", Uint8Array.of(0, 1, 0xff));
    await goto(urlOf("edit/binary"));
    await edit(page, ["End"], " 8");
    await pane(page).getByText("Line 1: each byte needs two digits").waitFor();
    await page.keyboard.type("0");
    await reviewAndSave(page);
    assert.equal(await stored(client, "edit/binary"), "\0\x01\xff\x80");

    const large = "thirty bytes, as on Windows.\r\n".repeat(50_000);
    await client.put("edit/large", large);
    await goto(urlOf("edit/large"));
    await edit(page, ["Control+End"], "x\ny");
    await reviewAndSave(page);
    assert.ok((await stored(client, "edit/large")) === `${large}x\r\ny`);
    await client.delete("edit/large");
  },

  "two people who edit one key lose nothing": async (scenario) => {
    const { page, client, goto, newTab, screenshot, expectAccessible } = scenario;
    await client.put("edit/pool.yaml", "host: db\nport: 5432\nsize: 2\n");
    const other = await newTab();
    await Promise.all([goto(urlOf("edit/pool.yaml")), other.goto(urlOf("edit/pool.yaml"))]);
    await edit(page, ["End"], "-1");
    await button(page, "Review changes").click();
    await edit(other.page, ["Control+End", "ArrowLeft"], "0");
    await reviewAndSave(other.page);

    await dialog(page).getByRole("button", { name: "Save" }).click();
    await dialog(page).getByText("Their change").waitFor();
    assert.match(await dialog(page).innerText(), /size: 20.*Your change.*host: db-1/s);
    assert.equal(await stored(client, "edit/pool.yaml"), "host: db\nport: 5432\nsize: 20\n");
    await expectAccessible();
    await screenshot("value-conflict");
    await button(page, "Merge both…").click();
    await save(page);
    assert.equal(await stored(client, "edit/pool.yaml"), "host: db-1\nport: 5432\nsize: 20\n");

    await pane(page).getByText("db-1").waitFor();
    await edit(page, ["End"], "1");
    await client.put("edit/pool.yaml", "host: db-2\nport: 5432\nsize: 20\n");
    await pane(page).getByText("while you were editing").waitFor();
    await button(page, "Review changes").click();
    await button(page, "Merge both…").click();
    await editor(page).getByText("theirs").waitFor();
    assert.match(await editor(page).innerText(), /yours\s+host: db-11\s+=+\s+host: db-2/);

    const asked = page.waitForEvent("dialog").then((question) => question.dismiss());
    await pane(page).getByRole("link", { name: "History" }).click();
    await asked;
    assert.match(await editor(page).innerText(), /db-11/);
  },

  "creating replaces nothing, and deleting takes only what was seen": async (scenario) => {
    const { page, client, goto, screenshot, expectAccessible } = scenario;
    await client.put("scratch/a", "old");
    await goto("/keys?prefix=scratch/");
    await button(page, "New key").first().click();
    await dialog(page).getByRole("textbox", { name: "Key" }).pressSequentially("a");
    await editor(page).fill("new");
    await button(page, "Create").click();
    await dialog(page).getByText("This key exists already").waitFor();
    await expectAccessible();
    await screenshot("value-create");
    await dialog(page).getByRole("textbox", { name: "Key" }).fill("scratch/b");
    await button(page, "Create").click();
    await pane(page).getByText("new", { exact: true }).waitFor();
    assert.equal(await stored(client, "scratch/a"), "old");

    await button(page, "Delete the key").click();
    await client.put("scratch/b", "newer");
    await button(page, "Delete").click();
    await dialog(page).getByText("so it was not deleted").waitFor();
    await button(page, "Delete").click();
    await pane(page).getByText("This key does not exist").waitFor();

    await button(page, "Delete folder").click();
    await button(page, "Delete 1 key").waitFor();
    await client.put("scratch/unseen", "");
    await button(page, "Delete 1 key").click();
    await dialog(page).getByText("scratch/unseen").waitFor();
    assert.equal(await stored(client, "scratch/a"), "old");
    await screenshot("value-delete");
    await button(page, "Delete 2 keys").click();
    await until(async () => (await stored(client, "scratch/a")) === undefined);
  },

  "a user who may read only the open key sees it change": async ({ client, fixture, newTab }) => {
    await client.roles.grant("shop-reader", "read", "edit/only");
    await client.put("edit/only", "before");
    const at = await fixture.consoleOf("carol");
    const { page, goto } = await newTab(at);
    await goto(urlOf("edit/only"));
    await pane(page).getByText("before", { exact: true }).waitFor();
    await page.getByText("not allowed").waitFor();
    await client.put("edit/only", "after");
    await pane(page).getByText("after", { exact: true }).waitFor();
    await client.roles.revoke("shop-reader", "edit/only");
    await at.stop();
  },

  "a key that is put all the time can be deleted, and so can its folder": async (scenario) => {
    const { page, client, goto } = scenario;
    let beats = 0;
    const beat = () => client.put("beating/heart", `${beats++}`);
    await page.route(/(v1\/keys|api\/prefix)\?/, async (route) => {
      if (route.request().method() === "DELETE") await beat();
      await route.continue();
    });
    await beat();
    await goto(urlOf("beating/heart"));
    await button(page, "Delete the key").click();
    await button(page, "Delete").click();
    await button(page, "Delete whatever it holds").click();
    await pane(page).getByText("This key does not exist").waitFor();

    await beat();
    await button(page, "Delete folder").click();
    await button(page, "Delete 1 key").click();
    await dialog(page).getByLabel("Delete them also if their values change").check();
    await button(page, "Delete 1 key").click();
    await dialog(page).waitFor({ state: "detached" });
    assert.equal(await stored(client, "beating/heart"), undefined);
  },

  "a write whose answer was lost is not misreported at the retry": async (scenario) => {
    const { page, client, goto } = scenario;
    const retry = async (url: RegExp, name: string) => {
      const lose = (route: Route) => route.fetch().then(() => route.abort());
      await button(page, name).waitFor();
      await page.route(url, lose, { times: 1 });
      await button(page, name).click();
      await dialog(page).getByText("does not answer").waitFor();
      await button(page, name).click();
      await dialog(page).waitFor({ state: "detached" });
      await page.getByText("This was done already").waitFor();
      assert.equal(await button(page, "Undo").count(), 0);
    };
    const file = { name: "a.json", mimeType: "", buffer: Buffer.from('{"a":"1","b":"1"}') };
    await goto("/keys?prefix=lost/");
    await button(page, /^Import/)
      .first()
      .click();
    await dialog(page).getByLabel("File", { exact: true }).setInputFiles(file);
    await retry(/api\/import\?/, "Import 2 changes");
    await goto(urlOf("lost/a"));
    await button(page, "Delete the key").click();
    await retry(/v1\/keys\?key=/, "Delete");
    await goto("/keys?prefix=lost/");
    await button(page, "Delete folder").click();
    await retry(/api\/prefix\?.*seen/, "Delete 1 key");
    assert.deepEqual(await below(client, "lost/"), []);
  },

  "an export is imported as the same bytes, after a preview": async (scenario) => {
    const { page, client, goto, screenshot, expectAccessible } = scenario;
    await goto("/keys?prefix=odd/");
    await button(page, /^Export/).click();
    await page.getByRole("tab", { name: "JSON" }).click();
    await dialog(page).getByText("which only YAML holds").waitFor();
    await page.getByRole("tab", { name: "YAML" }).click();
    await dialog(page).getByText("as of revision").waitFor();
    await screenshot("value-export");
    const [download] = await Promise.all([
      page.waitForEvent("download"),
      button(page, "Download").click(),
    ]);
    const file = {
      name: download.suggestedFilename(),
      buffer: readFileSync(await download.path()),
    };

    await client.put("copy/markup", "plain");
    await goto("/keys?prefix=copy/");
    await button(page, /^Import/)
      .first()
      .click();
    await dialog(page)
      .getByLabel("File", { exact: true })
      .setInputFiles({ ...file, mimeType: "text/yaml" });
    await dialog(page).getByRole("checkbox").check();
    await dialog(page).getByText("1 changed").waitFor();
    await client.put("copy/unseen", "1");
    await button(page, /^Import \d+ changes/).click();
    await dialog(page).getByText("1 deleted").waitFor();
    assert.equal(await stored(client, "copy/markup"), "plain");
    await expectAccessible();
    await screenshot("value-import");
    await button(page, /^Import \d+ changes/).click();
    await dialog(page).waitFor({ state: "detached" });
    assert.deepEqual(await below(client, "copy/"), await below(client, "odd/"));
  },

  "a dialog imports although other keys of the folder change": async ({ page, client, goto }) => {
    const file = { name: "a.json", mimeType: "", buffer: Buffer.from('{"a":"1","z":"1"}') };
    await goto("/keys?prefix=busy/");
    await button(page, /^Import/)
      .first()
      .click();
    await dialog(page).getByLabel("File", { exact: true }).setInputFiles(file);
    await dialog(page).getByText("2 added").waitFor();
    const answerToImport = async (): Promise<number> => {
      const answer = page.waitForResponse(/api\/import\?/);
      await button(page, "Import 2 changes").click();
      return (await answer).status();
    };
    await client.put("busy/z", "theirs");
    assert.equal(await answerToImport(), 409);
    await dialog(page).getByText("1 changed").waitFor();
    await client.put("busy/heartbeat", "");
    assert.equal(await answerToImport(), 200);
    assert.equal(await stored(client, "busy/z"), "1");
  },
};

export const browserScenarios: Scenarios = {
  "a rename keeps the bytes that its field shows as escapes": async ({ page, client, goto }) => {
    await client.put(Buffer.from("escaped/old/\xff\n", "latin1"), "moved");
    await goto("/keys?key=escaped/old/%FF%0A");
    await button(page, "Rename").click();
    await dialog(page).getByLabel("New name").fill("escaped/new/\\xff\\n");
    await page.keyboard.press("Enter");
    await page.waitForURL(/key=escaped\/new\//);
    assert.ok(await client.get(Buffer.from("escaped/new/\xff\n", "latin1")));
    await client.delete({ prefix: "escaped/" });
  },

  "a dialog keeps its folder when the browser goes back": async ({ page, client, goto }) => {
    await client.put("back/kept", "");
    await client.put("back/doomed/a", "");
    await goto("/keys?prefix=back/");
    await page.getByRole("treeitem", { name: "doomed/" }).click();
    await button(page, "Delete folder").click();
    await button(page, "Delete 1 key").waitFor();
    await page.goBack();
    await page.locator(".tree-row", { hasText: "kept" }).waitFor();
    await button(page, "Delete 1 key").click();
    await until(async () => (await stored(client, "back/doomed/a")) === undefined);
    assert.equal(await stored(client, "back/kept"), "");
  },

  "a dialog stays open until the person agrees to lose its text": async ({ page, goto }) => {
    await goto("/keys?prefix=scratch/");
    await button(page, "New key").first().click();
    await editor(page).fill("precious");
    // A page can prevent only the first of several presses of Escape.
    for (let presses = 0; presses < 3; presses++) await page.keyboard.press("Escape");
    await editor(page).getByText("precious").waitFor();
  },

  "a dialog that is saving does not lead back to the editor": async ({ page, client, goto }) => {
    await client.put("edit/slow", "a");
    await goto(urlOf("edit/slow"));
    await edit(page, ["End"], "b");
    await button(page, "Review changes").click();
    const held = Promise.withResolvers<Route>();
    await page.route(/ttl=keep/, held.resolve);
    await button(page, "Save").click();
    const write = await held.promise;
    await button(page, "Close").click();
    assert.equal(await dialog(page).count(), 1);
    await write.continue();
    await button(page, "Edit").waitFor();
    assert.equal(await stored(client, "edit/slow"), "ab");
  },
};

async function below(client: Client, prefix: string): Promise<Buffer[][]> {
  const pairs: Buffer[][] = [];
  for await (const { keyBytes, bytes } of client.range({ prefix }))
    pairs.push([Buffer.from(keyBytes.subarray(prefix.length)), Buffer.from(bytes)]);
  return pairs;
}
