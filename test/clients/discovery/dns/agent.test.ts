/** The section `dns` of a real agent. `main.ts` beside this file has the real clients. */
import assert from "node:assert/strict";
import { Resolver } from "node:dns/promises";
import { test } from "node:test";
import { readPlan } from "../../../../src/apps/agent/plan.ts";
import { AgentProcess } from "../../../lib/agent.ts";
import { metric } from "../../../lib/cluster/metrics.ts";
import { freshFile } from "../../../lib/daemon.ts";
import { freePort, startMember } from "../../../lib/processes.ts";
import { eventually } from "../../../lib/until.ts";

test("a mistake in the section is named with its line and key", async () => {
  for (const [line, message] of Object.entries({
    "listen: 8600": /:2: dns.listen: expected host:port/,
    "domain: a..b": /:2: dns.domain: expected a domain name/,
    "ttl: 1500ms": /:2: dns.ttl: expected whole seconds/,
    "max-addresses: 0": /:2: dns.max-addresses: expected a whole number of at least 1/,
  })) {
    await assert.rejects(readPlan(freshFile("agent.yaml", `dns:\n  ${line}\n`)), { message });
  }
});

test("the agent answers by its settings, counts, and takes new ones on the same port", async (t) => {
  const member = await startMember("quord");
  t.after(member.kill);
  // `freePort` holds the UDP port of 127.0.0.1 itself.
  const [listen, http] = [`127.0.0.2:${await freePort()}`, `127.0.0.1:${await freePort()}`];
  const file = {
    cluster: { endpoints: member.endpoint },
    http: { listen: http },
    services: ["127.0.1.1:80", "127.0.1.2:80"].map((address) => ({ name: "api", address })),
  };
  await using agent = await new AgentProcess({ ...file, dns: { listen } }).start();
  const resolver = new Resolver();
  resolver.setServers([listen]);
  await eventually(async () => {
    const found = await resolver.resolve4("api.service.internal");
    assert.deepEqual(found.sort(), ["127.0.1.1", "127.0.1.2"]);
  });
  assert.ok((await metric(http, /dns_responses_total\{code="NOERROR"/)) > 0);

  await agent.reload({ ...file, dns: { listen, domain: "x.test", ttl: "0s", "max-addresses": 1 } });
  const found = await resolver.resolve4("api.x.test", { ttl: true });
  assert.deepEqual(
    found.map(({ ttl }) => ttl),
    [0],
  );
});
