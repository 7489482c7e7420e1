import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { kv } from "../../../../src/client/core/index.ts";
import { storeTxn } from "../../../../src/client/directory/index.ts";
import { Space } from "../../../../src/client/sdk/space.ts";
import { AgentProcess } from "../../../lib/agent.ts";
import { HOSTILE, INVALID_UTF8, passwordOf } from "../data.ts";
import type { Scenarios } from "../scenario.ts";

export const scenarios: Scenarios = {
  "the failing instance is two clicks away, and its reason stays text": async (scenario) => {
    const { page, client, kind } = scenario;
    await scenario.goto("/leases");
    await page.getByRole("link", { name: "Services", exact: true }).click();
    const names = page.getByRole("table").getByRole("link");
    await names.first().waitFor();
    assert.deepEqual(await names.allTextContents(), ["search", "checkout", "web", "cart"]);
    await page
      .getByText('<img src=x onerror="window.hasRun=1"><b>\\x1b[31m\\x07\\u202egnp.exe')
      .waitFor();
    await scenario.expectAccessible();
    await scenario.screenshot("services");
    await names.nth(1).click();
    const first = page.getByRole("list", { name: "Instances" }).getByRole("listitem").first();
    const since = kind === "etcd" ? /revision \d+/ : /for \d+ (s|min)/;
    assert.match(
      (await first.textContent())!,
      RegExp(`^10.0.2.31:9000failing.*${since.source}.*status 503`),
    );
    await scenario.expectAccessible();
    await scenario.screenshot("service");

    const record = {
      Addr: "h:1",
      Health: "failing",
      Tags: [HOSTILE],
      Meta: { [HOSTILE]: HOSTILE },
      Reason: "REST",
    };
    const [start, end] = JSON.stringify(record)
      .split("REST")
      .map((part) => Buffer.from(part));
    const lease = await client.lease({ ttl: 600 });
    await client.put(
      "services-down/checkout/h:1",
      Buffer.concat([start!, INVALID_UTF8.subarray(0, 3), end!]),
      { lease },
    );
    await client.put(`services/checkout/${HOSTILE}`, INVALID_UTF8, { lease });
    await page.getByText("a\ufffd\ufffd").waitFor();
    await page.getByText("1 broken record").click();
    await scenario.screenshot("service-odd");
    assert.equal(await page.locator("main img").count(), 0);
    await lease.revoke();
  },

  "a real agent's check shows live, and its instance is drained and undrained": async (
    scenario,
  ) => {
    const { page, client, fixture } = scenario;
    let status = 200;
    await using server = createServer((_, response) => response.writeHead(status).end());
    await once(server.listen(0, "127.0.0.1"), "listening");
    const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    const [cacert, cert, key] = ["ca.crt", "root.crt", "root.key"].map((name) =>
      fixture.pki.path(name),
    );
    await using agent = new AgentProcess({
      cluster: {
        endpoints: fixture.endpoints,
        tls: { cacert, cert, key },
        user: "deploy",
        password: passwordOf("deploy"),
      },
      services: [
        { name: "mail", address, check: { http: "/", interval: "100ms", timeout: "30s" } },
      ],
    });
    await Promise.all([agent.start(), scenario.goto("/services?name=mail")]);
    const row = page.getByRole("list", { name: "Instances" });
    await row.getByText("passing").waitFor();
    await row.getByRole("button", { name: `Drain ${address}` }).click();
    await page.getByText("This is the last passing instance").waitFor();
    await page.getByLabel("Reason", { exact: true }).fill("new disk");
    await scenario.expectAccessible();
    await scenario.screenshot("service-drain");
    await page.keyboard.press("Enter");
    await row.getByText("new disk").waitFor();
    assert.equal(await client.get(`services/mail/${address}`), undefined);
    status = 503;
    await row.getByText(/status.*503/).waitFor();
    await scenario.screenshot("service-drained");
    status = 200;
    await row.getByRole("button", { name: "Undrain" }).click();
    await page.getByRole("dialog").getByRole("button", { name: "Undrain" }).click();
    await row.getByText("passing").waitFor();
    assert.notEqual(await client.get(`services/mail/${address}`), undefined);
    await agent.stop();
    await client.delete(`services/mail/${address}`);
    await page.getByText("This service has no instance").waitFor();
  },

  "of 10,000 instances one page is shown, with the failing one first": async ({
    page,
    client,
    goto,
  }) => {
    const { rpc } = Space.coreOf(client);
    const lease = await client.lease({ ttl: 600 });
    const addressOf = (at: number) => `10.9.${Math.floor(at / 100)}.${at % 100}:80`;
    const store = (block: number) => {
      const success = Array.from({ length: 100 }, (_, at) => {
        const offer = { service: "fleet", address: addressOf(block * 100 + at) };
        return storeTxn(offer, lease.id).success![0]!;
      });
      return rpc.call(kv.txn, { success });
    };
    await Promise.all(Array.from({ length: 100 }, (_, block) => store(block)));
    await goto("/services?name=fleet");
    await page.getByText("1–50 of 10,000").waitFor();
    const rows = page.getByRole("list", { name: "Instances" }).getByRole("listitem");
    assert.equal(await rows.count(), 50);
    const failing = { service: "fleet", address: addressOf(7777), health: "failing" } as const;
    await rpc.call(kv.txn, storeTxn(failing, lease.id));
    await rows.first().getByText("no reason was given").waitFor();
    assert.ok((await rows.first().textContent())!.startsWith(failing.address));
    await page.getByRole("button", { name: "Next page" }).click();
    await page.getByText("51–100 of 10,000").waitFor();
    await page.getByLabel("Filter instances").fill("10.9.42.");
    await page.getByText("1–50 of 100", { exact: true }).waitFor();
    await lease.revoke();
  },
};
