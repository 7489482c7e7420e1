import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import type { Page } from "playwright-core";
import { freePort } from "../../../lib/processes.ts";
import { passwordOf } from "../data.ts";
import { PROXY_HOST, recipe, startNginx } from "../nginx.ts";
import type { Scenarios } from "../scenario.ts";

const VIEWS = ["History", "Services", "Leases", "Locks", "Users", "Roles", "Cluster"];
const TLS = `ssl; ssl_certificate ${PROXY_HOST}.crt; ssl_certificate_key ${PROXY_HOST}.key`;

const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });

async function signIn(page: Page, name: string): Promise<void> {
  await page.getByLabel("User").fill(name);
  await page.getByLabel("Password").fill(passwordOf(name));
  await page.keyboard.press("Enter");
  await button(page, "Sign out").waitFor();
}

async function downloadSnapshot(page: Page): Promise<Buffer> {
  await button(page, "Snapshot").click();
  const [download] = await Promise.all([
    page.waitForEvent("download"),
    button(page, "Download").click(),
  ]);
  const file = readFileSync(await download.path());
  assert.deepEqual(file.subarray(-32), hash("sha256", file.subarray(0, -32), "buffer"));
  return file;
}

export const browserScenarios: Scenarios = {
  "the manual's recipe works below a path, with TLS at nginx": async (scenario) => {
    const { page, fixture, client } = scenario;
    const ports = { proxy: await freePort(), console: await freePort() };
    const { flags, server } = recipe(ports);
    const process = await fixture.consoleOf(undefined, ...flags);
    await using _ = await startNginx(fixture.pki, ports.proxy, server);
    const base = await process.link();
    assert.equal(base, `https://${PROXY_HOST}:${ports.proxy}/quord/`);
    const outside: string[] = [];
    page.on("request", (request) => {
      if (!request.url().includes(base.slice(0, -1))) outside.push(request.url());
    });

    await page.goto(base.slice(0, -1));
    await signIn(page, "root");
    await page.goto(`${base}keys?prefix=proxied/`);
    await page.getByText("live", { exact: true }).waitFor();
    await client.put("proxied/a", "through nginx");
    const opened = page.context().waitForEvent("page");
    await page.getByRole("treeitem", { name: "a", exact: true }).click({ button: "middle" });
    const second = await opened;
    await second.getByText("through nginx").waitFor();
    await second.close();

    // More than the 1 MB that nginx accepts by default.
    const put = `fetch("v1/keys/proxied/large", { method: "PUT", body: "x".repeat(1_200_000),
      headers: { "Quord-Session": sessionStorage.getItem("quord.session/quord/") } })`;
    assert.equal(await page.evaluate(`${put}.then(({ status }) => status)`), 200);
    await client.delete({ prefix: "proxied/" });

    for (const name of VIEWS) {
      await page.getByRole("navigation", { name: "Views" }).getByRole("link", { name }).click();
      await page.getByRole("heading", { level: 1, name }).waitFor();
      const links = await page.evaluate<string[]>("[...document.links].map(({ href }) => href)");
      outside.push(...links.filter((link) => !link.startsWith(base)));
    }
    await downloadSnapshot(page);
    assert.deepEqual(outside, []);

    await process.stop();
    await page.getByText("The console is unreachable.").waitFor();
  },

  "other set-ups of a proxy work, or tell what to set": async ({ page, fixture, screenshot }) => {
    const [secure, plain, own] = [await freePort(), await freePort(), await freePort()];
    const site = `https://${PROXY_HOST}:${secure}`;
    const tls = ["cert", "key"].map(
      (kind) =>
        `--listen-${kind}=${fixture.pki.path(kind === "cert" ? "server.crt" : "server.key")}`,
    );
    const [unaware, aware] = await Promise.all([
      fixture.consoleOf(undefined, ...tls),
      fixture.consoleOf(undefined, `--listen=127.0.0.1:${own}`, `--external-url=${site}/told`),
    ]);
    const { origin } = unaware;
    writeFileSync(fixture.pki.path("people"), "gate:{PLAIN}open\n");
    await using _ = await startNginx(
      fixture.pki,
      secure,
      `server { listen 127.0.0.1:${plain}; location / { proxy_pass ${origin}; }
         location /own/ { proxy_pass ${fixture.console.origin}/; proxy_set_header Origin ""; } }
       server { listen 127.0.0.1:${secure} ${TLS};
         location /told { proxy_pass http://127.0.0.1:${own}/; }
         location /removed/ { proxy_pass ${origin}/; auth_basic gate; auth_basic_user_file people; }
         location /kept/ { proxy_pass ${origin}; }
         location /host/ { proxy_pass ${origin}/; proxy_set_header Host $host; }
         location = /slash { proxy_pass ${origin}/; }
         location /half/ { proxy_pass ${origin}/; }
         location /half/api/ { return 404; }
         location / { return 404; } }`,
    );

    const advice = {
      [`${site}/kept/`]: /no page "\/kept\/".*--external-url/,
      [`${site}/host/`]: /the host "ops.example.com" is not allowed.*--external-url/,
      [`${site}/half/`]: /A proxy has refused the request with the status 404/,
      [`http://${PROXY_HOST}:${plain}/`]: /no TLS.*--external-url/,
      [`${site}/slash`]: /Behind a reverse proxy.*--external-url/s,
    };
    for (const [at, [url, text]] of Object.entries(advice).entries()) {
      await page.goto(url);
      await page.getByText(text).waitFor();
      if (at >= 3) await screenshot(`proxy-advice-${at}`);
    }

    const { hash: code } = new URL(await fixture.console.link());
    await page.goto(`http://${PROXY_HOST}:${plain}/own/keys?key=shop/workers${code}`);
    await page.getByRole("heading", { name: "shop/workers" }).waitFor();

    await page.goto(`${site}/told`);
    await signIn(page, "root");
    assert.equal(page.url(), `${site}/told/keys`);
    await page.getByRole("link", { name: "Cluster", exact: true }).click();
    // This location speaks HTTP/1.0 to the console, so a cut file would arrive without an error.
    const body = (await downloadSnapshot(page)).subarray(0, -32);
    await page.route("**/api/cluster/snapshot", (route) => route.fulfill({ body }));
    await button(page, "Snapshot").click();
    await button(page, "Download").click();
    await page.getByText("The transfer broke off").waitFor();

    // The browser remembers the password of the proxy. This console needs a sign-in of its own.
    await page.goto(`${site.replace("//", "//gate:open@")}/removed/assets/none`);
    await page.goto(`${site}/removed/keys?prefix=shop/`);
    await signIn(page, "carol");
    await page.getByText("live", { exact: true }).waitFor();
    await Promise.all([unaware.stop(), aware.stop()]);
  },
};
