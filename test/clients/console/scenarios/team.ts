/**
 * The fixture's certificate names root. If the console lent its own rights to a person, that person
 * would have all rights.
 */
import assert from "node:assert/strict";
import { text } from "node:stream/consumers";
import { eventually } from "../../../lib/until.ts";
import { passwordOf } from "../data.ts";
import type { Scenarios } from "../scenario.ts";
import { ownTls, signedIn, teamOf } from "../team-console.ts";

const user = (name: string, password = passwordOf(name)) => ({ name, password });

export const scenarios: Scenarios = {
  "a person signs in, writes as that user, and signs out": async (scenario) => {
    const { process, stranger } = await teamOf(scenario.fixture);
    const tab = await scenario.newTab(process, { isSignedIn: false });
    const { page } = tab;
    await tab.goto("/services");
    await page.getByLabel("User").fill("alice");
    await page.getByLabel("Password").fill("wrong");
    await page.keyboard.press("Enter");
    await page.getByText("the name or the password is wrong").waitFor();
    await tab.expectAccessible();
    await tab.screenshot("sign-in");
    await page.getByLabel("Password").fill(passwordOf("alice"));
    await page.keyboard.press("Enter");
    await page.getByRole("button", { name: "Sign out" }).waitFor();
    assert.equal(new URL(page.url()).pathname, "/services");

    stranger.token = await page.evaluate('sessionStorage.getItem("quord.session")');
    assert.equal(await stranger.status("PUT /v1/keys/shop/on-call", { body: "alice" }), 200);
    const changes = await stranger.ask("GET /v1/history?key=shop/on-call");
    assert.equal(changes.text.includes('"author":"alice"'), scenario.kind === "quord");
    await scenario.client.delete("shop/on-call");
    await page.getByRole("button", { name: "Sign out" }).click();
    await page.getByRole("heading", { name: "Sign in" }).waitFor();
    assert.equal(await stranger.status("GET /v1/keys/shop/name"), 401);
    await process.stop();
  },

  "the process lends no rights, and guessing is slow": async ({ fixture, client }) => {
    const { process, stranger } = await teamOf(fixture);
    assert.equal(await stranger.status("GET /v1/keys/shop/name"), 401);
    assert.equal(await stranger.status("GET /", { headers: { host: "rebound.test" } }), 421);
    for (const form of [user("root", ""), user("", "")]) {
      assert.equal((await stranger.signIn(form)).status, 401);
    }
    const carol = await stranger.as(user("carol"));
    assert.equal(await carol.status("GET /v1/keys/shop/name"), 200);
    for (const line of ["PUT /v1/keys/shop/name", "GET /v1/keys/maintenance", "GET /v1/watch"]) {
      assert.equal(await carol.status(line), 403, line);
    }

    await client.users.add("leaver", passwordOf("leaver"));
    await client.users.grantRole("leaver", "shop-editor");
    const leaver = await stranger.as(user("leaver"));
    await client.users.changePassword("leaver", "another");
    await eventually(async () => assert.equal(await leaver.status("GET /v1/keys/shop/name"), 401));
    await client.users.changePassword("leaver", passwordOf("leaver"));
    assert.equal(await leaver.status("GET /v1/keys/shop/name"), 401, "the session has ended");
    await client.users.delete("leaver");

    const guesses = Array.from({ length: 20 }, (_, at) => stranger.signIn(user("root", `${at}`)));
    const refused = (await Promise.all(guesses)).filter(({ status }) => status === 429);
    assert.ok(refused.length >= 10, `only ${refused.length} guesses were held back`);
    assert.equal(await carol.status("GET /v1/keys/shop/name"), 200);
    await process.stop();
  },

  "a cluster without users has no team": async ({ fixture, client }) => {
    await assert.rejects(fixture.consoleOf("root", ...ownTls(fixture)), /takes no --user/);
    const { process, stranger } = await teamOf(fixture);
    const carol = await stranger.as(user("carol"));
    const events = text(await carol.open("GET /v1/watch?key=shop/name"));
    await client.auth.disable();
    try {
      assert.equal(await carol.status("PUT /v1/keys/forged"), 401);
      assert.equal(await client.get("forged"), undefined);
      await events;
      assert.equal((await stranger.signIn(user("carol"))).status, 403);
      await assert.rejects(teamOf(fixture), /needs a cluster with users/);
    } finally {
      await client.auth.enable();
    }
    await process.stop();
  },

  "a cluster without a quorum is not called healthy": async (scenario) => {
    const { fixture, kind } = scenario;
    const { page, screenshot, process } = await signedIn(scenario, "root", "/cluster");
    const size = fixture.cluster.nodes.length;
    const allAnswer = page.getByText(`${size} of ${size} member`);
    await allAnswer.waitFor();
    const victims = fixture.cluster.nodes.slice(0, 2);
    await Promise.all(victims.map((node) => node.kill()));
    try {
      await page.getByText("The cluster is unreachable").waitFor();
      await page.getByRole("heading", { name: "The cluster could not be checked" }).waitFor();
      await screenshot("team-no-quorum");
      assert.doesNotMatch(await page.locator("main").innerText(), /healthy|members? answer|Leader/);
    } finally {
      for (const node of victims) node.start(kind);
      for (const endpoints of fixture.endpoints) {
        const alone = fixture.clientOf("root", { endpoints });
        await eventually(() => alone.get("shop/name"));
      }
    }
    await allAnswer.waitFor();
    await process.stop();
  },
};
