/** The end of a session: what the same user gets back, and that no other user gets anything. */
import assert from "node:assert/strict";
import type { Page, Route } from "playwright-core";
import { passwordOf } from "../data.ts";
import { answering, button, editor, setHidden } from "../page-parts.ts";
import type { Scenarios } from "../scenario.ts";
import { signedIn, signIn } from "../team-console.ts";

const signInPage = (page: Page) => page.getByRole("heading", { name: "Sign in" });
const tokenOf = (page: Page) => page.evaluate<string>('sessionStorage.getItem("quord.session")');
const link = (page: Page, name: string) => page.getByRole("link", { name, exact: true });

/** Ends the session behind the page's back, as an expiry does. */
async function endSession({ page, stranger }: Awaited<ReturnType<typeof signedIn>>) {
  stranger.token = await tokenOf(page);
  assert.equal(await stranger.status("DELETE /api/session"), 200);
  await signInPage(page).waitFor();
}

async function editRow(page: Page, value: string, text: string): Promise<void> {
  await button(page, value).click();
  await page.locator(".sheet-field:focus").waitFor();
  await page.keyboard.type(`${text}\n`);
}

export const browserScenarios: Scenarios = {
  "a sign-out without a network says that it has failed, and the next ends all tabs": async (
    scenario,
  ) => {
    const { page, process, stranger, screenshot } = await signedIn(scenario, "root", "/keys");
    stranger.token = await tokenOf(page);
    const second = await page.context().newPage();
    await second.goto(`${process.origin}/leases`);
    await button(second, "Sign out").waitFor();
    await page.context().setOffline(true);
    await button(page, "Sign out").click();
    await page.getByText("You are still signed in").waitFor();
    assert.equal(await signInPage(page).count(), 0);
    await screenshot("sign-out-failed");

    await page.context().setOffline(false);
    // The second tab must not depend on a request of its own, which a hidden tab does not make.
    await second.route("**/api/**", () => {});
    await button(page, "Sign out").click();
    await second.getByText("Your session has ended: you have signed out").waitFor();
    assert.equal(await tokenOf(second), null);
    await signInPage(page).waitFor();
    await page.reload();
    await signInPage(page).waitFor();
    assert.equal(await stranger.status("GET /api/session"), 401);
    await process.stop();
  },

  "the next user gets no message, chart, draft or late answer of the last one": async (
    scenario,
  ) => {
    const { client } = scenario;
    await client.put("shop/left/a", "one");
    const { page, process, screenshot } = await signedIn(scenario, "root", "/cluster");
    await page.getByRole("region", { name: "Charts" }).waitFor();
    await link(page, "Keys").click();
    for (const name of ["shop/", "left/"]) await page.getByRole("treeitem", { name }).click();
    await editRow(page, "one", "two");
    await button(page, "Review and save").click();
    await button(page, "Save all").click();
    // Until the dialog closes, the row shows the unsaved edit, and has the old revision.
    await page.getByRole("dialog").waitFor({ state: "detached" });
    await button(page, "two").waitFor();
    await editRow(page, "two", "three");
    await button(page, "Review and save").click();
    await button(page, "Save all").click();
    const held = Promise.withResolvers<Route>();
    await page.getByRole("dialog").waitFor({ state: "detached" });
    await page.route("**/api/edits", held.resolve);
    await button(page, "Undo").last().click();
    const undo = await held.promise;
    await editRow(page, "three", "unsaved");

    await answering(page, "no", () => button(page, "Sign out").click());
    await page.getByText("1 unsaved change").waitFor();
    await answering(page, "yes", () => button(page, "Sign out").click());
    await signInPage(page).waitFor();
    await page.goBack();
    assert.doesNotMatch(await page.locator("body").innerText(), /shop|three/);
    await signIn(page, "alice");
    assert.equal(new URL(page.url()).search, "");
    const answered = page.waitForEvent("requestfinished", (one) => one === undo.request());
    await undo.fulfill({ json: { revision: 1 } });
    await answered;
    await link(page, "shop/").click();
    await button(page, "three").waitFor();
    assert.doesNotMatch(await page.locator("main").innerText(), /Saved|Undo|unsaved/);
    await link(page, "Cluster").click();
    await page.getByText("There are no charts").waitFor();
    await screenshot("next-user");
    await client.delete("shop/left/a");
    await process.stop();
  },

  "a hidden tab of an ended session joins the next one, and drops the last user's page": async (
    scenario,
  ) => {
    const tab = await signedIn(scenario, "root", "/keys");
    const hidden = await tab.page.context().newPage();
    await hidden.goto(`${tab.process.origin}/users`);
    await link(hidden, "bob").waitFor();
    await setHidden(hidden, true);
    await endSession(tab);
    await signIn(tab.page, "alice");
    await hidden.locator(".sidebar").getByText("alice").waitFor();
    assert.equal(await link(hidden, "bob").count(), 0);
    // With a session of its own, a tab that the browser has unloaded would outlast a sign-out.
    assert.equal(await tokenOf(hidden), await tokenOf(tab.page));
    await tab.process.stop();
  },

  "each form has its text again after the session has ended": async (scenario) => {
    const { client } = scenario;
    await client.put("drafts/long", "first\nsecond");
    await client.put("drafts/short", "old");
    await client.users.add("writer", passwordOf("writer"));
    await client.users.grantRole("writer", "root");
    const tab = await signedIn(scenario, "writer", "/keys?prefix=drafts/");
    const { page } = tab;
    const dialog = page.getByRole("dialog");
    const interrupt = async (text: string): Promise<void> => {
      await editor(page).fill(text);
      await endSession(tab);
      await signIn(page, "writer", "another");
      await editor(page).getByText(text).waitFor();
    };
    const stored = async (key: string) => (await client.get(`drafts/${key}`))?.text;

    await editRow(page, "old", "in a cell");
    await button(page, "New key").click();
    await dialog.getByLabel("Key").fill("drafts/new");
    await dialog.getByLabel("TTL").fill("2h");
    await editor(page).fill("in a new key");
    await client.users.changePassword("writer", "another");
    await page.getByText("Your session has ended: the password or the user has changed").waitFor();
    await page.getByText("Your unsaved changes come back").waitFor();
    await tab.expectAccessible();
    await tab.screenshot("session-ended");
    await signIn(page, "writer", "another");
    await editor(page).getByText("in a new key").waitFor();
    assert.equal(await dialog.getByLabel("TTL").inputValue(), "2h");
    await tab.screenshot("draft-new-key");
    await button(page, "Create").click();
    await button(page, "Edit").click();
    assert.equal(await stored("new"), "in a new key");
    await interrupt("in the pane");
    await answering(page, "yes", () => button(page, "Cancel").click());

    await link(page, "drafts/").first().click();
    await button(page, /^first/).click();
    await interrupt("in the long editor");
    await tab.screenshot("draft-long-editor");
    await button(page, "Apply").click();
    await button(page, "Add row").click();
    await dialog.getByLabel("Key").fill("drafts/row");
    await interrupt("in a new row");
    await button(page, "Add").click();
    await button(page, "Review and save").click();
    await button(page, "Save all").click();
    await page.getByText("Saved 3 keys").waitFor();
    assert.deepEqual(await Promise.all(["short", "long", "row"].map(stored)), [
      "in a cell",
      "in the long editor",
      "in a new row",
    ]);
    await client.delete({ prefix: "drafts/" });
    await client.users.delete("writer");
    await tab.process.stop();
  },

  "a policy's draft comes back, and replaces no version that was saved meanwhile": async (
    scenario,
  ) => {
    const { client, kind } = scenario;
    if (kind === "etcd") return;
    await client.policies.set("drafted", { prefix: "drafted/", maxKeys: 1 });
    const tab = await signedIn(scenario, "root", "/policies");
    const { page } = tab;
    await button(page, "Edit drafted").click();
    await editor(page).clear();
    await editor(page).fill("{ prefix: drafted/, maxKeys: 2 }");
    await endSession(tab);
    await client.policies.set("drafted", { prefix: "drafted/", maxKeys: 3 });
    await signIn(page, "root");
    await editor(page).getByText("maxKeys: 2").waitFor();
    await tab.screenshot("draft-policy");
    await button(page, "Check").click();
    await button(page, "Save").click();
    await page.getByText("Somebody has changed this policy meanwhile").waitFor();
    await client.policies.delete("drafted");
    await tab.process.stop();
  },

  "the dialogs of users and roles get their text again, but no password": async (scenario) => {
    const tab = await signedIn(scenario, "root", "/users");
    const { page } = tab;
    const dialog = page.getByRole("dialog");
    const valueOf = (label: string) => dialog.getByLabel(label, { exact: true }).inputValue();
    await button(page, "New user").click();
    await dialog.getByLabel("Name", { exact: true }).fill("drafted");
    for (const label of ["Password", "Repeat it"]) await dialog.getByLabel(label).fill("secret");
    await endSession(tab);
    await signIn(page, "root");
    assert.deepEqual(await Promise.all(["Name", "Password", "Repeat it"].map(valueOf)), [
      "drafted",
      "",
      "",
    ]);

    await tab.goto("/roles?name=shop-reader");
    await button(page, "Add a permission").click();
    await dialog.getByLabel("Applies to").selectOption("range");
    await dialog.getByLabel("First key").fill("drafted/a");
    await dialog.getByLabel("End", { exact: true }).fill("drafted/z");
    await endSession(tab);
    await signIn(page, "root");
    assert.deepEqual(
      [await valueOf("First key"), await valueOf("End")],
      ["drafted/a", "drafted/z"],
    );
    await tab.process.stop();
  },

  "a draft of an ended session does not reach another user": async (scenario) => {
    const tab = await signedIn(scenario, "alice", "/keys?prefix=shop/db/");
    const { page } = tab;
    await editRow(page, "5432", "of alice");
    await button(page, "New key").click();
    await editor(page).fill("of alice");
    await endSession(tab);
    await signIn(page, "bob");
    await link(page, "shop/").click();
    await page.getByRole("treeitem", { name: "db/" }).click();
    await page.getByRole("heading", { name: "3 keys" }).waitFor();
    await button(page, "New key").click();
    await editor(page).waitFor();
    assert.equal(await page.getByText(/of alice|unsaved/).count(), 0);
    await tab.process.stop();
  },
};
