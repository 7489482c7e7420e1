import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { Caller, codeOf } from "../caller.ts";
import type { Scenarios } from "../scenario.ts";

export const scenarios: Scenarios = {
  "a link works once, and leaves no code or cookie": async ({ fixture, kind, newTab }) => {
    const link = await fixture.console.link();
    const blank = () => newTab(fixture.console, { isSignedIn: false });
    const [first, second] = [await blank(), await blank()];
    await first.page.goto(link);
    await first.page.getByRole("link", { name: "Services", exact: true }).waitFor();
    assert.doesNotMatch(first.page.url(), /code/);
    assert.deepEqual(await first.page.context().cookies(), []);
    await first.page.reload();
    await first.page.getByRole("link", { name: "Services", exact: true }).waitFor();

    await second.page.goto(link);
    await second.page.getByRole("heading", { name: /new link/ }).waitFor();
    await second.expectAccessible();
    await second.screenshot("used-link");
    await second.page.goto(await fixture.console.link());
    await second.page.getByRole("link", { name: "Services", exact: true }).waitFor();

    const caller = await Caller.of(await fixture.console.link());
    assert.equal(JSON.parse((await caller.ask("GET /api/session")).text).server, kind);
  },

  "with --read-only the process refuses a write of the page": async ({
    fixture,
    newTab,
    client,
  }) => {
    const { page, goto } = await newTab(await fixture.consoleOf(undefined, "--read-only"));
    await goto("/keys");
    await page
      .getByText(/read.only/i)
      .first()
      .waitFor();
    const status = (method: string) =>
      page.evaluate(`fetch("/v1/keys/shop/name", {
        method: "${method}",
        headers: { authorization: "Bearer " + sessionStorage.getItem("quord.session") },
      }).then(({ status }) => status)`);
    assert.deepEqual(
      [await status("GET"), await status("PUT"), await status("DELETE")],
      [200, 403, 403],
    );
    assert.notEqual(await client.get("shop/name"), undefined);
  },
};

export const browserScenarios: Scenarios = {
  "a new tab gets the sign-in, and another port does not": async ({ page, goto, fixture }) => {
    await goto("/keys?prefix=shop/");
    const opened = page.context().waitForEvent("page");
    await page.getByRole("treeitem", { name: "workers" }).click({ button: "middle" });
    const second = await opened;
    await second.getByRole("heading", { name: "shop/workers" }).waitFor();
    await page.close();
    const third = await page.context().newPage();
    await third.goto(`${fixture.console.origin}/services`);
    await third.getByRole("heading", { name: "Services" }).waitFor();
    assert.deepEqual(await page.context().storageState(), { cookies: [], origins: [] });

    const other = await fixture.consoleOf(undefined);
    const tokens: unknown[] = [];
    third.on("request", (request) => {
      if (request.url().startsWith(other.origin)) tokens.push(request.headers()["quord-session"]);
    });
    await third.goto(other.origin);
    await third.getByRole("heading", { name: /new link/ }).waitFor();
    assert.deepEqual([...new Set(tokens)], [undefined, "none"]);
    await other.stop();
  },

  "a page of another origin can neither read nor write": async ({ fixture, page, client }) => {
    const server = createServer((_, response) => response.end("<!doctype html><body>"));
    await once(server.listen(0, "127.0.0.1").unref(), "listening");
    const { origin } = fixture.console;
    const { token } = await Caller.of(await fixture.console.link());
    const unused = await fixture.console.link();
    await page.goto(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`);
    const attempt = (path: string, init: object): Promise<string> =>
      page.evaluate(`fetch("${origin}${path}", ${JSON.stringify(init)})
        .then((answer) => answer.text(), () => "refused")`);

    // Even a page that had the token or a code gets nowhere.
    const headers = { authorization: `Bearer ${token}` };
    assert.equal(await attempt("/v1/keys/shop/name", { headers }), "refused");
    assert.equal(await attempt("/v1/keys/forged", { headers, method: "PUT" }), "refused");
    const body = JSON.stringify({ code: codeOf(unused) });
    assert.equal(
      await attempt("/api/session", { method: "POST", mode: "no-cors", body }),
      "refused",
    );
    await assert.rejects(page.addScriptTag({ url: `${origin}/v1/keys/shop/workers` }));
    const framed = page.waitForResponse(unused.split("#")[0]!);
    await page.evaluate(`document.body.innerHTML = '<iframe src="${unused}"></iframe>'`);
    assert.equal((await framed).status(), 403);

    assert.equal(await client.get("forged"), undefined);
    await Caller.of(unused);
    server.close();
  },

  "no text can become markup or code in the page": async ({ fixture }) => {
    // This page breaks the policy on purpose, so it is none of the scenario's tabs.
    const page = await fixture.browser.newPage();
    await page.goto(fixture.console.origin);
    await assert.rejects(page.evaluate("document.body.innerHTML = '<b>'"), /TrustedHTML/);
    await assert.rejects(page.evaluate("trustedTypes.createPolicy('default', {})"), /disallowed/);
    await assert.rejects(page.addScriptTag({ content: "window.hasRun = true" }));
    await assert.rejects(page.addStyleTag({ content: "body { color: red }" }));
    await page.close();
  },
};
