import assert from "node:assert/strict";
import type { Locator, Page } from "playwright-core";
import type { Client } from "../../../../src/client/sdk/index.ts";
import { putAll } from "../data.ts";
import { answering, button } from "../page-parts.ts";
import type { Scenarios } from "../scenario.ts";

const LARGE_KEYS = Number(process.env["QUORD_FOLDER_KEYS"] ?? 10_000);

/** Values by the names below a folder. Each character is one byte. */
type Values = Readonly<Record<string, string>>;

const PRODUCTION: Values = {
  banner: "Free shipping\r\nfrom 30 EUR\r\n",
  "cache/ttl": "90s",
  "db/host": "db-1.internal",
  "db/password": "hunter2-live",
  "db/pool-size": "20",
  "flags/gift-cards": "true",
  icon: "\x00\x01\xff\xfe",
  "payments.json": '{\n  "currency": "EUR",\n  "timeoutMs": 5000\n}\n',
  workers: "4",
};

function cell(page: Page, name: string): Locator {
  const has = page.getByRole("link", { name, exact: true });
  return page.locator("tr", { has }).locator(".sheet-value");
}

async function press(page: Page, ...keys: string[]): Promise<void> {
  for (const key of keys) await page.keyboard.press(key);
}

async function edit(page: Page, name: string, text: string): Promise<void> {
  await cell(page, name).press("Enter");
  await page.locator(".sheet-field:focus").waitFor();
  await page.keyboard.type(`${text}\n`);
}

async function typeInEditor(page: Page, text: string): Promise<void> {
  await page.locator(".cm-content:focus").waitFor();
  await page.keyboard.type(text);
  await press(page, "Control+Enter");
  await page.getByRole("dialog").waitFor({ state: "detached" });
}

async function store(client: Client, prefix: string, values: Values): Promise<void> {
  for (const [name, text] of Object.entries(values))
    await client.put(prefix + name, Buffer.from(text, "latin1"));
}

async function stored(client: Client, prefix: string): Promise<Values> {
  const entries = await client.range({ prefix }).toArray();
  return Object.fromEntries(
    entries.map(({ key, bytes }) => [
      key.slice(prefix.length),
      Buffer.from(bytes).toString("latin1"),
    ]),
  );
}

async function expectMasked(within: Locator): Promise<void> {
  await within.getByRole("img", { name: "masked value" }).first().waitFor();
  assert.doesNotMatch(await within.page().content(), /hunter2/);
}

async function expectShownOnRequest(within: Locator): Promise<void> {
  await expectMasked(within);
  await button(within, /^Show the value/)
    .first()
    .press("Enter");
  await within.getByText("hunter2").first().waitFor();
  await press(within.page(), "Enter");
  await expectMasked(within);
}

export const scenarios: Scenarios = {
  "the keyboard edits several keys, and one revision saves them": async (scenario) => {
    const { page, goto, client, screenshot, expectAccessible } = scenario;
    const prefix = "web/production/";
    await store(client, prefix, PRODUCTION);
    const lease = await client.lease({ ttl: 600 });
    const leased = ["workers", "flags/gift-cards"];
    for (const name of leased) await client.put(prefix + name, PRODUCTION[name]!, { lease });
    await goto(`/keys?prefix=${prefix}`);
    await edit(page, "db/pool-size", "40");
    await press(page, "ArrowDown", "Delete");
    await button(page, "Add row").press("Enter");
    await page.locator(".cm-content").waitFor();
    await page.keyboard.type("log-level");
    await press(page, "Tab");
    await typeInEditor(page, "info");
    await screenshot("folder");
    await expectAccessible();
    await edit(page, "workers", "8");
    await press(page, "Enter", "9", "Escape", "ArrowUp", "ArrowUp", "Enter");
    await typeInEditor(page, "80 ");
    await cell(page, "banner").press("Enter");
    await page.locator(".cm-content").waitFor();
    await screenshot("folder-editor");
    await typeInEditor(page, "Sale\n");
    await press(page, "Control+s");
    await page.getByRole("dialog", { name: "Save 6 changes?" }).waitFor();
    await screenshot("folder-review");
    await expectAccessible();
    assert.deepEqual(await stored(client, prefix), PRODUCTION);
    const { revision } = await client.put(`${prefix}cache/ttl`, "90s");
    await press(page, "Enter");
    await page.getByText(`Saved 6 keys as revision ${revision + 1}`).waitFor();
    const { "flags/gift-cards": _, ...kept } = PRODUCTION;
    assert.deepEqual(await stored(client, prefix), {
      ...kept,
      banner: `Sale\r\n${kept["banner"]}`,
      "db/pool-size": "40",
      icon: `\x80${kept["icon"]}`,
      "log-level": "info",
      workers: "8",
    });
    await button(page, "Undo").click();
    await page.getByText("Undone").waitFor();
    assert.deepEqual(await stored(client, prefix), PRODUCTION);
    await lease.revoke();
    for (const name of leased) await cell(page, name).waitFor({ state: "detached" });
    await client.delete({ prefix });
  },

  "a conflict saves nothing, and keeps the edits": async (scenario) => {
    const { page, goto, client, screenshot, expectAccessible } = scenario;
    const first = { beat: "1", gone: "1", port: "1", quiet: "1", workers: "1" };
    await store(client, "race/", first);
    await goto("/keys?prefix=race/");
    for (const name of Object.keys(first)) await edit(page, name, "2");
    await page.getByRole("link", { name: "Leases" }).click();
    await page.goBack();
    await button(page, "Review and save").click();
    await store(client, "race/", { beat: "1", port: "3", workers: "3" });
    await client.delete("race/gone");
    const theirs = await stored(client, "race/");
    await button(page, "Save all").click();
    await page.getByText("Nothing was saved, because 3 keys have changed").waitFor();
    assert.deepEqual(await stored(client, "race/"), theirs);
    assert.ok(await button(page, "Save all").isDisabled());
    await screenshot("folder-conflict");
    await expectAccessible();
    await press(page, "Tab", "Tab", "Enter", "Tab");
    await answering(page, "yes", () => press(page, "Enter"));
    await press(page, "Tab", "Tab", "Enter", "Enter");
    await page.getByText("Saved 4 keys").waitFor();
    assert.deepEqual(await stored(client, "race/"), {
      beat: "2",
      gone: "2",
      port: "3",
      quiet: "2",
      workers: "2",
    });
    await client.delete({ prefix: "race/" });
  },

  "two folders are compared, and the chosen keys are copied whole": async (scenario) => {
    const { page, goto, client, screenshot, expectAccessible } = scenario;
    const copied = {
      icon: "\x00\xff".repeat(900),
      "log-level": "debug",
      "payments.json": PRODUCTION["payments.json"]!.replace("5000", "8000"),
    };
    const own = { "db/host": "db.staging.internal", "db/password": "hunter2-test" };
    await store(client, "web/staging/", { ...PRODUCTION, ...copied, ...own });
    await store(client, "web/production/", { ...PRODUCTION, legacy: "on", region: "eu-west" });
    await goto("/keys?prefix=web/staging/");
    await page.getByRole("link", { name: "Compare with…" }).click();
    await page.getByText("Choose two folders").waitFor();
    await page.keyboard.type("web/production\n");
    await page.getByLabel("Choose the source's keys").check();
    await press(page, "Tab", "Tab", "Tab", "Space", "ArrowDown", "Space");
    await page.getByLabel("Delete web/production/legacy").check();
    await button(page, "Diff of web/production/payments.json").click();
    await page.locator("ins", { hasText: "8000" }).waitFor();
    await screenshot("compare");
    await expectAccessible();
    await button(page, "Copy 4 changes to the target…").click();
    await button(page, "Save all").click();
    await page.getByText("2 different").waitFor();
    assert.deepEqual(await stored(client, "web/production/"), {
      ...PRODUCTION,
      ...copied,
      region: "eu-west",
    });
    await button(page, "Undo").click();
    await page.getByText("4 different").waitFor();
    await button(page, "Swap the folders").click();
    await page.getByText("2 only in source").waitFor();
    await goto("/compare?from=web/&to=web/staging/");
    await page.getByText("neither contains the other").waitFor();
    await client.delete({ prefix: "web/" });
  },

  "an executable file is one key, and keeps its bit when it is moved": async (scenario) => {
    const { page, goto, client, screenshot } = scenario;
    const script = (name: string): Values => ({
      [name]: "serve",
      [`${name}/.quord-executable-1/`]: "",
    });
    const expectKeys = async (prefix: string, values: Values) =>
      assert.deepEqual(await stored(client, prefix), values);
    await store(client, "bits/a/", {
      ...script("run.sh"),
      ...script("stop.sh"),
      "run.sh.bak": "old",
    });
    await store(client, "bits/b/", { "stop.sh": "serve", "gone/.quord-executable-1/": "" });
    await goto("/keys?prefix=bits/a/");
    await page.getByRole("heading", { name: "3 keys" }).waitFor();
    await screenshot("folder-executable");
    const tree = page.getByRole("region", { name: "Tree" });
    await tree.getByText("stop.sh").waitFor();
    assert.equal(await tree.getByText("stop.sh").count(), 1);
    assert.equal(await page.locator("tbody tr").count(), 3);

    await goto("/compare?from=bits/a/&to=bits/b/");
    await page.getByText("not executable").waitFor();
    await page.getByLabel("Choose the source's keys").check();
    await screenshot("compare-executable");
    await button(page, "Copy 3 changes to the target…").click();
    await button(page, "Save all").click();
    await page.getByText("Each has 3 keys").waitFor();
    await expectKeys("bits/b/run.sh/", { ".quord-executable-1/": "" });
    await expectKeys("bits/b/stop.sh/", { ".quord-executable-1/": "" });

    await goto("/keys?key=bits/a/run.sh");
    await button(page, "Rename").click();
    await page.getByLabel("New name").fill("bits/c/go.sh");
    await press(page, "Enter");
    await page.getByRole("heading", { name: "bits/c/go.sh" }).waitFor();
    await expectKeys("bits/a/run.sh", { ".bak": "old" });
    await expectKeys("bits/c/", script("go.sh"));
    await button(page, "Delete the key").click();
    await button(page.getByRole("dialog"), "Delete").click();
    await page.getByText("Deleted the key").waitFor();
    await expectKeys("bits/c/", {});
    await button(page, "Undo").last().click();
    await page.getByText("Undone").waitFor();
    await expectKeys("bits/c/", script("go.sh"));

    await goto("/keys?prefix=bits/c/");
    await button(page, "Remove bits/c/go.sh").click();
    await press(page, "Control+s");
    await button(page, "Save all").click();
    await page.getByText("Saved 2 keys").waitFor();
    await expectKeys("bits/c/", {});
    await client.delete({ prefix: "bits/" });
  },

  "a comparison neither copies nor deletes a key with a lease": async ({ page, goto, client }) => {
    await using lease = await client.lease({ ttl: 600 });
    for (const key of ["locks/a/theirs", "locks/b/own"]) await client.put(key, "", { lease });
    await client.put("locks/a/workers", "4");
    await goto("/compare?from=locks/a/&to=locks/b/");
    await page.getByLabel("Choose the source's keys").check();
    await button(page, "Copy 1 change to the target…").waitFor();
    for (const label of ["Copy to locks/b/theirs", "Delete locks/b/own"])
      assert.ok(await page.getByLabel(label).isDisabled(), label);
    await client.delete({ prefix: "locks/a/" });
  },

  "large folders come in pages, and the cluster's limits are explained": async (scenario) => {
    const { page, goto, client, screenshot } = scenario;
    const name = (at: number) => String(at).padStart(6, "0");
    await putAll(client, LARGE_KEYS, (at) => `large/a/${name(at)}`);
    await putAll(client, LARGE_KEYS - 300, (at) => `large/b/${name(at + 300)}`);
    await goto("/keys?prefix=large/a/");
    await page.getByRole("heading", { name: `${LARGE_KEYS.toLocaleString("en")} keys` }).waitFor();
    await edit(page, name(1), "first");
    await button(page, "Next page").click();
    await edit(page, name(51), "second");
    await client.put(`large/a/${name(52)}`, "live");
    await cell(page, name(52)).getByText("live").waitFor();
    assert.equal(await page.locator("tbody tr").count(), 50);
    await screenshot("folder-large");
    await page.getByLabel("Filter by prefix").fill("00987");
    await page.getByRole("heading", { name: "10 keys" }).waitFor();
    await cell(page, name(9870)).waitFor();
    await press(page, "Control+s", "Enter");
    await page.getByText("Saved 2 keys").waitFor();
    const all = page.getByLabel("Choose the source's keys");
    const expectRefusal = async (message: RegExp) => {
      await all.check();
      await button(page, /to the target/).click();
      await button(page, "Save all").click();
      // The preview has the same message, but the dialog cannot be closed until the save has ended.
      const alerts = page.getByRole("alert").filter({ hasNotText: "This would be refused" });
      await alerts.getByText(message).waitFor();
    };
    await goto("/compare?from=large/a/&to=large/b/");
    await all.check();
    await button(page, "Next page").click();
    await page.getByText("101–200 of 300").waitFor();
    await expectRefusal(/200 changes do not fit .* --max-txn-ops/);
    await screenshot("compare-limit");
    await press(page, "Escape");
    await all.uncheck();
    await button(page, /to the target/).click();
    await button(page, "Save all").click();
    await page.getByText("200 only in source").waitFor();
    await store(client, "large/c/", { x: "x".repeat(900_000), y: "y".repeat(900_000) });
    await goto("/compare?from=large/c/&to=large/d/");
    await expectRefusal(/1.8 MB do not fit .* --max-request-bytes/);
    await press(page, "Escape");
    await client.delete("large/c/x");
    await button(page, /to the target/).click();
    await page.getByText("large/c/x was deleted meanwhile").waitFor();
    assert.deepEqual(await stored(client, "large/d/"), {});
    await client.delete({ prefix: "large/" });
  },

  "a secret is in no view until it is asked for": async (scenario) => {
    const { page, goto, client, screenshot } = scenario;
    for (const value of ["hunter2-old", "hunter2-new"]) await client.put("app/secrets/db", value);
    const views = {
      table: "/keys?prefix=app/",
      value: "/keys?prefix=app/&key=app/secrets/db",
      history: "/history?key=app/secrets/db",
      compare: "/compare?from=app/secrets/&to=app/plain/",
    };
    for (const [name, path] of Object.entries(views)) {
      await goto(path);
      await expectShownOnRequest(page.getByRole("main"));
      await screenshot(`secret-${name}`);
    }
    await page.getByLabel("Copy to app/plain/db").check();
    await button(page, /to the target/).click();
    await expectShownOnRequest(page.getByRole("dialog"));
    await goto("/keys?prefix=app/&q=new&in=values");
    await expectMasked(page.getByRole("tree"));
    await client.delete({ prefix: "app/" });
  },

  "a password within a value is masked, whatever the name": async ({ page, goto, client }) => {
    await store(client, "inner/a/", {
      "database-url": "postgres://shop:hunter2@db.internal/shop",
      "mail.json": '{"password": "hunter2"}',
    });
    for (const path of [
      "/keys?prefix=inner/",
      "/keys?prefix=inner/&key=inner/a/database-url",
      "/history?key=inner/a/database-url",
      "/compare?from=inner/b/&to=inner/a/",
    ]) {
      await goto(path);
      await expectShownOnRequest(page.getByRole("main"));
    }
    await goto("/keys?prefix=inner/&q=db.internal&in=values");
    await expectMasked(page.getByRole("tree"));
    await client.delete({ prefix: "inner/" });
  },

  "secrets of candidates and instances are masked": async ({ page, goto, client }) => {
    await using lease = await client.lease({ ttl: 600 });
    await client.put("masked/token", "hunter2", { lease });
    const record = { Addr: "h:1", Meta: { apiToken: "hunter2" } };
    await client.put("services/masked/h:1", JSON.stringify(record), { lease });
    for (const path of ["/locks?name=masked/token", "/services?name=masked"]) {
      await goto(path);
      await expectShownOnRequest(page.getByRole("main"));
    }
  },

  "the review tells of a lease that has ended or changed": async ({ page, goto, client }) => {
    const first = await client.lease({ ttl: 600 });
    await using second = await client.lease({ ttl: 600 });
    for (const key of ["held/lock", "held/session"]) await client.put(key, "1", { lease: first });
    await goto("/keys?prefix=held/");
    await button(page, "Remove held/lock").click();
    await edit(page, "session", "2");
    await first.revoke();
    await client.put("held/lock", "1", { lease: second });
    await press(page, "Control+s", "Enter");
    await page.getByText("its lease has changed").waitFor();
    await button(page, "Keep theirs").first().click();
    await page.getByText("would return without its lease").waitFor();
    await button(page, "Use mine").click();
    await button(page, "Save all").click();
    await page.getByText("Saved 1 key").waitFor();
    assert.deepEqual(await stored(client, "held/"), { lock: "1", session: "2" });
    await client.delete({ prefix: "held/" });
  },

  "the review warns of a change to an object of Kubernetes": async ({ page, goto }) => {
    await goto("/keys?prefix=/registry/deployments/");
    await button(page, "Remove /registry/deployments/shop/cart").click();
    await button(page, "Review and save").click();
    await page.getByText("Prefer kubectl").waitFor();
    await button(page, "Discard this change").click();
  },

  "a new row replaces no key, and long lines and numbers show whole": async (scenario) => {
    const { page, goto, client } = scenario;
    const text = `\xef\xbb\xbffirst\n${"A".repeat(900)}\n`;
    const other = "[127525757991925097]";
    await store(client, "exact/", { other, text });
    await goto("/keys?prefix=exact/");
    await button(page, "Add row").click();
    await page.getByRole("dialog").getByLabel("Key").fill("exact/other");
    await button(page, "Add").click();
    await page.getByText("This key exists already").waitFor();
    await button(page, "Cancel").click();
    await cell(page, "text").click();
    await page.getByRole("tab", { name: "Hex" }).click();
    await page.locator(".cm-content").press("Control+Home");
    await typeInEditor(page, "41 ");
    await button(page, "Review and save").click();
    const line = await page.getByRole("dialog").getByText("AAAAAAAA").boundingBox();
    assert.ok(line!.width < (await page.getByRole("dialog").boundingBox())!.width);
    await button(page, "Save all").click();
    await page.getByText("Saved 1 key").waitFor();
    assert.deepEqual(await stored(client, "exact/"), { other, text: `A${text}` });
    await goto("/keys?key=exact/other");
    await page.getByRole("tabpanel").getByText("127525757991925097").waitFor();
    await client.delete({ prefix: "exact/" });
  },

  "a reader's save is refused, and a read-only console offers none": async (scenario) => {
    const { fixture, newTab, client } = scenario;
    const before = await stored(client, "shop/db/");
    const reader = await newTab(await fixture.consoleOf("carol"));
    await reader.goto("/compare?from=billing/&to=shop/");
    await reader.page.getByText("the permission to read both folders").waitFor();
    await reader.goto("/keys?prefix=shop/db/");
    await edit(reader.page, "port", "1");
    await press(reader.page, "Control+s", "Enter");
    await reader.page.getByText("your roles do not let you").waitFor();
    await press(reader.page, "Escape");
    await reader.page.getByText("1 unsaved change").waitFor();
    assert.deepEqual(await stored(client, "shop/db/"), before);
    const { page, goto } = await newTab(await fixture.consoleOf("root", "--read-only"));
    await goto("/keys?prefix=shop/db/");
    await cell(page, "port").waitFor();
    assert.equal(await page.locator(".folder button").count(), 0);
    await goto("/compare?from=shop/db/&to=shop/cache/");
    await page.getByRole("table").waitFor();
    assert.equal(await page.getByRole("checkbox").count(), 0);
  },

  "pasted lines stay lines, and a save whose answer is lost can be repeated": async (scenario) => {
    const { page, goto, client } = scenario;
    await store(client, "lost/", { hosts: "a" });
    await page.context().grantPermissions(["clipboard-write", "clipboard-read"]);
    await goto("/keys?prefix=lost/");
    await cell(page, "hosts").click();
    await page.evaluate(String.raw`navigator.clipboard.writeText("b\nc\n")`);
    await press(page, "Control+v");
    await typeInEditor(page, "");
    await page.route("**/api/edits", (route) => route.fetch().then(() => route.abort()), {
      times: 1,
    });
    await press(page, "Control+s", "Enter");
    await page.getByRole("dialog").getByText("may have been saved").waitFor();
    await button(page, "Save all").click();
    await page.getByText("The keys have these values already").waitFor();
    assert.deepEqual(await stored(client, "lost/"), { hosts: "b\nc\n" });
    await client.delete({ prefix: "lost/" });
  },
};
