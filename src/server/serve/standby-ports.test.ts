import assert from "node:assert/strict";
import { once } from "node:events";
import { test, type TestContext } from "node:test";
import { connect } from "node:tls";
import { Pki } from "../../../test/lib/pki.ts";
import { freePort } from "../../../test/lib/processes.ts";
import { connectChannel } from "../../client/core/channel/channel.ts";
import { isTlsRefusal, parseEndpoint } from "../../client/core/index.ts";
import { runCtl } from "../../commands/quordctl/testkit.ts";
import { Logger } from "../../common/observe/index.ts";
import { makeConfig } from "../config/config.ts";
import { parseFlags } from "../config/flags.ts";
import { StandbyPorts } from "./standby-ports.ts";

/** Opens the client port of a member that is starting, and resolves with its URL. */
async function starting(t: TestContext, scheme: string, ...flags: string[]): Promise<string> {
  const url = `${scheme}://127.0.0.1:${await freePort()}`;
  const waiting = { reason: "no-quorum", text: "b does not answer", advice: "Start b." } as const;
  const stopping = new AbortController();
  const ports = new StandbyPorts("clients", {
    situation: () => ({
      name: "a",
      state: "member",
      isStarting: true,
      isReady: false,
      waiting,
      repairs: 0,
    }),
    logger: new Logger({ level: "fatal" }),
    onError: assert.ifError,
    signal: stopping.signal,
  });
  flags.push(`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`);
  await ports.open(makeConfig(parseFlags(flags, {})));
  t.after(() => {
    stopping.abort();
    for (const port of ports.lent.values()) port.close();
  });
  return url;
}

test("clients of HTTP are told to try again, and never that a key does not exist", async (t) => {
  const url = await starting(t, "http");
  const ask = async (method: string, path: string): Promise<[number, unknown]> => {
    const body = method === "GET" ? null : "{}";
    const response = await fetch(url + path, { method, body, redirect: "manual" });
    const { status, code } = (await response.json().catch(() => ({}))) as Record<string, unknown>;
    return [response.status, status ?? code];
  };
  assert.deepEqual(await ask("GET", "/v1/kv/a"), [503, 503]);
  assert.deepEqual(await ask("PUT", "/v1/kv/a//b"), [503, 503]);
  assert.deepEqual(await ask("POST", "/v3/kv/range"), [503, 14]);
  assert.deepEqual(await ask("POST", "/v3beta/kv/put"), [503, 14]);
  assert.deepEqual(await ask("GET", "/version"), [503, 14]);
  assert.deepEqual(await ask("GET", "/other"), [404, undefined]);
});

test("an EventSource gets a status after which it connects again", async (t) => {
  const url = await starting(t, "http");
  const response = await fetch(`${url}/v1/watch/a`, { headers: { accept: "text/event-stream" } });
  assert.equal(response.status, 200);
  assert.equal(response.headers.get("content-type"), "text/event-stream");
  assert.match(await response.text(), /^event: problem\ndata: \{.*"status":503.*\}\n\n$/);
});

test("a page whose origin --cors names may read that answer, and no other page", async (t) => {
  const url = await starting(t, "http", "--cors=https://shop.example:443");
  const ask = async (method: string, origin: string) => {
    const headers = { accept: "text/event-stream", origin };
    const response = await fetch(`${url}/v1/watch/a`, { method, headers });
    return [response.status, response.headers.get("access-control-allow-origin")];
  };
  const shop = "https://shop.example";
  assert.deepEqual(await ask("GET", shop), [200, shop]);
  assert.deepEqual(await ask("OPTIONS", shop), [200, shop]);
  assert.equal((await ask("GET", "https://other.example"))[1], null);
});

test("over TLS, a client of gRPC does not take the wait for a fault of its settings", async (t) => {
  const pki = new Pki();
  pki.issue("server");
  const url = await starting(t, "https", ...pki.serverFlags("server").slice(0, 2));
  const ca = pki.read("ca.crt").toString();
  const limits = { receiveBytesMax: 1024, sendBytesMax: 1024, tls: { authorities: [ca] } };
  const times = { timeoutMs: 30_000, keepAliveMs: 0, keepAliveTimeoutMs: 0 };
  await assert.rejects(connectChannel(parseEndpoint(url), { ...limits, ...times }), (error) => {
    assert.equal(isTlsRefusal(`${error}`), false, `${error}`);
    return true;
  });

  // Probes offer both protocols, and need the pages.
  const port = Number(new URL(url).port);
  const probe = connect({ host: "127.0.0.1", port, ca, ALPNProtocols: ["h2", "http/1.1"] });
  await once(probe, "secureConnect");
  assert.equal(probe.alpnProtocol, "http/1.1");
  probe.destroy();
});

test("the pages need a client certificate if the member's port does", async (t) => {
  const pki = new Pki();
  for (const name of ["server", "client"]) pki.issue(name);
  const url = await starting(t, "https", ...pki.serverFlags("server"));
  const doctor = async (...flags: string[]): Promise<string> =>
    `${(await runCtl([`--endpoints=${url}`, ...flags, "doctor"])).out}`;
  assert.match(await doctor(...pki.clientFlags("client")), /^CRITICAL +a waits for a quorum/);
  const refused = await doctor(`--cacert=${pki.path("ca.crt")}`);
  assert.match(refused, /certificate required/);
  assert.doesNotMatch(refused, /waits for a quorum/);
});
