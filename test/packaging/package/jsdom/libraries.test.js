const { readFileSync } = require("node:fs");
const quord = require("quord/client");
const { cluster, startTestServer } = require("quord/testing");

const ANYTHING = { "~standard": { validate: (value) => ({ value }) } };
let server, client;
afterEach(() => client.close().then(() => server.close()));

test("bytes and signals of the browser are accepted", async () => {
  server = await startTestServer();
  client = quord.connect({ endpoints: server.endpoints });
  const controller = new AbortController();
  const { signal } = controller;
  const watcher = client.watch("a", { signal });
  await client.put("a", Uint8Array.of(1, 255), { signal });
  for await (const { entry } of watcher) {
    expect([...entry.bytes]).toEqual([1, 255]);
    break;
  }
  const lock = await client.lock("job", { signal });
  expect(lock.signal).toBeInstanceOf(AbortSignal);
  const waiting = client.lock("job", { signal });
  while ((await client.count({ prefix: "job/" })) < 2);
  controller.abort(new Error("enough"));
  await expect(waiting).rejects.toThrow("enough");
});

test("configurations, services and policies work", async () => {
  server = await startTestServer({ port: false });
  client = quord.connect({ endpoints: server.endpoints });
  const schema = { properties: { workers: { type: "integer" } } };
  const { signal } = new AbortController();
  await client.policies.set("shop", { prefix: "shop/", schema }, { signal });
  await expect(client.put("shop/workers", "many")).rejects.toThrow(quord.PolicyError);
  await client.update("shop/workers", () => "8");
  expect((await quord.watchConfig(client, "shop/", ANYTHING)).value).toStrictEqual({ workers: 8 });
  await quord.register(client, "api", "[::1]:80", { directory: true, metadata: { zone: 1 } });
  const service = await quord.discover(client, "api", { directory: true });
  expect(await service.wait()).toEqual({ address: "[::1]:80", metadata: { zone: 1 } });
});

test("a user signs in over TLS, and gets a JWT", async () => {
  const jwt = "--auth-token=jwt,priv-key=key.pem,sign-method=RS256";
  const flags = ["--cert-file=cert.pem", "--key-file=key.pem", jwt];
  server = await startTestServer({ users: { root: "secret" }, flags });
  client = quord.connect({
    endpoints: server.endpoints,
    tls: { ca: Uint8Array.from(readFileSync("cert.pem")) },
    user: { name: "root", password: "secret" },
  });
  await client.put("a", "1");
  await server.restart();
  expect((await client.get("a")).text).toBe("1");
});

test("a cluster is restored, and loses its leader", async () => {
  server = await cluster();
  client = quord.connect({ endpoints: server.endpoints, timeoutMs: 60_000 });
  await client.put("a", "1");
  const snapshot = Uint8Array.from(await server.snapshot());
  await client.put("a", "2");
  await server.restore(snapshot);
  await (await server.leader()).kill();
  expect((await client.get("a")).text).toBe("1");
});
