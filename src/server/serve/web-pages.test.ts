/** Which web pages a member serves, on all of its ports. */
import assert from "node:assert/strict";
import dns from "node:dns";
import { once } from "node:events";
import { request } from "node:http";
import { test, type TestContext } from "node:test";
import { freePort, startMember } from "../../../test/lib/processes.ts";

type Fields = Readonly<Record<string, string>>;

const SOCKET: Fields = {
  connection: "Upgrade",
  upgrade: "websocket",
  "sec-websocket-version": "13",
  "sec-websocket-key": "dGhlIHNhbXBsZSBub25jZQ==",
};

/** A browser adds its origin to all requests but a GET. */
const AS_BROWSER = { addsOrigin: true };

async function statusOf(port: number, line: string, headers: Fields): Promise<number> {
  const [method, path, body] = line.split(" ");
  const signal = AbortSignal.timeout(60_000);
  const asked = request({ host: "127.0.0.1", port, method, path, headers, signal, agent: false });
  const [response] = await Promise.race([
    once(asked.end(body), "response"),
    once(asked, "upgrade"),
  ]);
  response.socket.destroy();
  return response.statusCode;
}

async function start(t: TestContext, ...flags: string[]) {
  const [client, peer, metrics] = [await freePort(), await freePort(), await freePort()];
  const member = await startMember("quord", {
    ports: { client, peer },
    flags: [`--listen-metrics-urls=http://127.0.0.1:${metrics}`, ...flags],
  });
  t.after(() => member.kill());
  const routes: readonly (readonly [port: number, line: string, more?: Fields])[] = [
    [client, 'POST /v3/kv/put {"key":"YQ=="}', { "content-type": "text/plain" }],
    [client, 'POST /v3beta/kv/put {"key":"YQ=="}'],
    [client, 'POST /v3/quord/changes {"key":"YQ=="}'],
    [client, "OPTIONS /v3/kv/put"],
    [client, "GET /v3/watch", SOCKET],
    [client, "PUT /v1/keys/a 1"],
    [client, "GET /v1/keys"],
    [client, "GET /version"],
    [client, "GET /debug/vars"],
    [metrics, "GET /metrics"],
    [peer, "GET /members"],
  ];
  const revision = async (): Promise<number> =>
    ((await (await fetch(`http://127.0.0.1:${client}/v1/keys`)).json()) as any).revision;
  const check = async (
    fields: Fields,
    statuses: readonly number[],
    addsOrigin = false,
  ): Promise<void> => {
    for (const [port, line, more] of routes) {
      const hasOrigin = addsOrigin && !line.startsWith("GET");
      const origin = hasOrigin && { origin: `http://${fields["host"]}` };
      const status = await statusOf(port, line, { ...more, ...fields, ...origin });
      assert.ok(statuses.includes(status), `${line} with ${JSON.stringify(fields)}: ${status}`);
    }
  };
  return {
    ports: { client, peer, metrics },
    serves: (fields: Fields) => check(fields, [200, 101]),
    refuses: async (fields: Fields, { addsOrigin = false } = {}) => {
      const before = await revision();
      await check(fields, "host" in fields ? [403, 421] : [403], addsOrigin);
      assert.equal(await revision(), before);
    },
  };
}

test("by default, every route refuses every page, also after DNS rebinding", async (t) => {
  const { serves, refuses } = await start(t, "--advertise-client-urls=http://own.example:2379");
  for (const host of ["localhost:9", "own.example", "upstream"]) await serves({ host });
  for (const origin of ["https://other.example", "http://localhost:3000", "null"]) {
    await refuses({ origin });
  }
  await refuses({ "sec-fetch-site": "cross-site" });
  const host = "rebound.example:2379";
  await refuses({ host, origin: `http://${host}` });
  const browser = { "accept-language": "en", "accept-encoding": "gzip, deflate" };
  await refuses({ host, ...browser }, AS_BROWSER);
  const asNode = { ...browser, "accept-language": "*", "user-agent": "node" };
  for (const more of [
    { ...browser, "accept-language": "" },
    { Connection: "keep-alive", ...asNode },
    { connection: "close", ...asNode },
    { ...asNode, connection: "keep-alive" },
    { connection: "keep-alive", ...asNode, "user-agent": "Mozilla/5.0" },
  ])
    await refuses({ host: "rebound.local", ...more }, AS_BROWSER);
});

test("the fetch of Node.js reaches every port by a name that the member does not know", async (t) => {
  const { ports } = await start(t);
  const { lookup } = dns;
  t.mock.method(dns, "lookup", (_name: string, options: any, done: any) =>
    lookup("127.0.0.1", options, done),
  );
  const put = { method: "POST", body: '{"key":"YQ=="}' };
  for (const [port, path, init] of [
    [ports.client, "/v3/kv/put", put],
    [ports.client, "/v1/keys/a", { headers: { "X-Request-Id": "1" } }],
    [ports.client, "/v1/keys/a", { method: "HEAD" }],
    [ports.metrics, "/metrics"],
    [ports.peer, "/members"],
  ] as const) {
    const response = await fetch(`http://kv.shop.svc.cluster.local:${port}${path}`, init);
    assert.equal(response.status, 200, await response.text());
  }
});

test("if --cors names origins, every route refuses the pages of others", async (t) => {
  const { serves, refuses } = await start(t, "--cors=https://shop.example:443");
  await serves({});
  await serves({ "sec-fetch-site": "none" });
  await serves({ origin: "https://shop.example", "sec-fetch-site": "cross-site" });
  const others = ["https://other.example", "http://shop.example", "http://localhost:3000", "null"];
  for (const origin of others) await refuses({ origin });
  for (const site of ["cross-site", "same-site"]) await refuses({ "sec-fetch-site": site });
});

test("--loopback-pages serves no page from elsewhere, also not after DNS rebinding", async (t) => {
  const { serves, refuses } = await start(t, "--loopback-pages");
  for (const host of ["localhost:5173", "127.0.0.1:3000", "[::1]:8080", "app.localhost"]) {
    await serves({ origin: `http://${host}`, host });
  }
  for (const host of ["192.0.2.7:2379", "host.docker.internal:2379"]) await serves({ host });
  for (const host of ["rebound.example:2379", "localhost.example", "127.0.0.1.example"]) {
    await refuses({ origin: `http://${host}` });
    // A page that reads from its own origin names none.
    await refuses({ host });
  }
  for (const origin of ["null", "http://192.0.2.7"]) await refuses({ origin });
});

test("--cors and --host-whitelist add to --loopback-pages", async (t) => {
  const flags = ["--loopback-pages", "--cors=https://shop.example:443", "--host-whitelist=kv.test"];
  const { serves, refuses } = await start(t, ...flags);
  await serves({ origin: "https://shop.example", host: "kv.test:2379" });
  await serves({ origin: "http://localhost:5173" });
  await refuses({ origin: "https://other.example" });
  await refuses({ host: "rebound.example" });
});
