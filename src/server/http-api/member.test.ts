/** `/v1/` where members and mounts differ, and when the cluster fails. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:http2";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { kv } from "../../client/core/index.ts";
import { cluster, startTestServer } from "../embedded/index.ts";
import { OPENAPI } from "./openapi.ts";
import { ROUTES } from "./routes.ts";
import { metrics } from "../../../test/lib/cluster/metrics.ts";
import { until } from "../../../test/lib/until.ts";
import { startFixture } from "../../../test/lib/clients/fixture.ts";
import { countNewLeases, statusOf } from "./contract.testkit.ts";
import { fuzz } from "./fuzz.testkit.ts";
import { Access } from "../grpc-and-json/index.ts";
import { mount } from "./mount.testkit.ts";
import { basic, ApiClient, SOCKETS_MEGABYTES } from "../../../test/lib/clients/api-client.ts";

const apiOf = ({ endpoints }: { endpoints: string[] }): ApiClient => new ApiClient(endpoints[0]!);

test("the description has the operations and parameters of the handlers, and no others", async () => {
  await using server = await startTestServer();
  const { paths } = (await apiOf(server).get("openapi.json")).json as typeof OPENAPI;
  const described = Object.entries(paths).flatMap(([path, operations]) =>
    Object.entries<any>(operations)
      .filter(([method]) => method !== "parameters")
      .map(([method, { parameters = [] }]) => {
        const names = parameters
          .filter((each: any) => each.in === "query")
          .map((each: any) => each.name);
        return `${method.toUpperCase()} ${path} ${names.sort()}`;
      }),
  );
  const served = Object.entries(ROUTES).flatMap(([path, operations]) =>
    Object.entries(operations).map(([method, { parameters }]) => {
      const hasKey = path === "/v1/keys" && method !== "GET";
      const names = new Set([...parameters, ...(hasKey ? ["key"] : [])]);
      return `${method} ${path} ${[...names].sort()}`;
    }),
  );
  assert.deepEqual(described.sort(), served.sort());
});

test("random requests get answers that the description allows", async () => {
  await using server = await startTestServer();
  const statuses = await fuzz(apiOf(server), 1, 300);
  for (const status of [200, 400, 404, 405, 412]) assert.ok(statuses.has(status), String(status));
});

test("the flag turns the API off, and follows the gateway unless it is set", async () => {
  for (const [status, ...flags] of [
    [404, "--enable-http-api=false"],
    [404, "--enable-grpc-gateway=false"],
    [200, "--enable-grpc-gateway=false", "--enable-http-api"],
  ] as const) {
    await using server = await startTestServer({ flags });
    assert.equal((await apiOf(server).open("GET", "keys")).resume().statusCode, status);
  }
});

test("only named origins and hosts may call", async (t) => {
  const cors = ["https://shop.example:443"];
  const { server, fixture } = await startFixture(t, {
    flags: [`--cors=${cors}`, "--host-whitelist=127.0.0.1,kv.example"],
  });
  using mounted = await mount(fixture.rpc, {
    access: new Access({ cors, ownHosts: ["KV.example"] }),
  });
  for (const api of [apiOf(server), mounted.api]) {
    for (const method of ["OPTIONS", "PUT", "POST"]) {
      const { headers } = await api.with({ origin: "https://shop.example" }).ask(method, "keys/a");
      assert.equal(headers["access-control-allow-origin"], "https://shop.example");
    }
    assert.equal(await statusOf(api.with({ origin: "http://shop.example" }).put("keys/a")), 403);
    assert.equal(await statusOf(api.with({ host: "kv.example:80" }).get("keys/a")), 200);
    for (const host of ["rebound.example", "localhost.example:80", "127.0.0.1.example"]) {
      assert.equal(await statusOf(api.with({ host }).get("keys/a")), 421);
    }
  }
  for (const host of ["localhost:9", "[::1]", "[::1]:9"]) {
    assert.equal(await statusOf(mounted.api.with({ host }).get("keys/a")), 200);
  }
});

test("a Unix socket lends the client's user, but only to callers without their own", async (t) => {
  const users = { root: "secret", ann: { password: "hers", read: ["shop/"] } };
  const { fixture } = await startFixture(
    t,
    { users },
    { user: { name: "root", password: "secret" } },
  );
  using mounted = await mount(fixture.rpc, { listener: "unix" });
  const { api } = mounted;
  assert.equal(await statusOf(api.with({ host: "any" }).put("keys/a")), 200);
  assert.equal(await statusOf(api.with(basic("ann:hers")).get("keys/a")), 403);
  assert.equal(await statusOf(api.with(basic("ann:wrong")).get("keys/a")), 401);
});

test("over HTTP/2, each line of a repeated field counts", async () => {
  await using server = await startTestServer();
  // Node's types know this option only for servers.
  const lenient: object = { strictSingleValueFields: false };
  const session = connect(`http://${apiOf(server).address}`, lenient);
  const put = (fields: object) =>
    text(session.request({ ":method": "PUT", ":path": "/v1/keys/a", ...fields }).end("1"));
  await put({});
  const lines = { "if-none-match": ['"1"', '"2"'] };
  assert.match(await put(lines), /"status":412/);
  session.destroy();
});

test("a connection that reads nothing holds up no listing of its host", async () => {
  await using server = await startTestServer();
  const api = apiOf(server);
  await api.put("keys/a", "v".repeat(100_000));
  const session = connect(`http://${api.address}`, { settings: { initialWindowSize: 0 } });
  const ask = (path: string) => session.request({ ":path": `/v1/${path}` }).end();
  await Promise.all(Array.from({ length: 8 }, () => once(ask("keys/a"), "response")));
  ask("services");
  await new Promise((resolve) => session.ping(resolve));
  const signal = AbortSignal.timeout(20_000);
  const listing = fetch(`http://${api.address}/v1/services`, { signal });
  const { status } = await listing.finally(() => session.destroy());
  assert.equal(status, 200);
});

test("a connection that reads nothing gets only a few listings", async (t) => {
  const { server, fixture } = await startFixture(t);
  const { address } = apiOf(server);
  const services = Array.from({ length: 400 }, (_, at) => `s${at}`.padEnd(60, "s"));
  await fixture.owner(services.map((service) => ({ service, address: "a:1" }))).flush();
  const session = connect(`http://${address}`, { settings: { initialWindowSize: 0 } });
  const ping = () => new Promise((resolve) => session.ping(resolve));
  await once(session, "connect");
  let begun = 0;
  for (let i = 0; i < 40; i++) {
    const request = session.request({ ":path": "/v1/services" }).end();
    request.on("response", () => begun++);
  }
  await until(() => begun > 0);
  await ping();
  // This request is the last in the host's queue.
  await fetch(`http://${address}/v1/services`);
  await ping();
  session.destroy();
  assert.ok(begun <= 16, `${begun} listings`);
});

test("at the bound for all long bodies, the uploads that have stalled get 429", async () => {
  await using server = await startTestServer();
  const sessions: ReturnType<typeof connect>[] = [];
  const targets = [
    { ":method": "PUT", ":path": "/v1/services/a/b:1" },
    { ":method": "POST", ":path": "/v3/kv/range" },
  ];
  const upload = async (target: Record<string, string>, mebibytes = 1) => {
    const blanks = Buffer.alloc(mebibytes * 1024 * 1024, " ");
    const session = connect(`http://${apiOf(server).address}`);
    sessions.push(session);
    const request = session.request(target);
    await new Promise((resolve) => request.write(blanks, resolve));
    return request;
  };
  const stalled = [await upload(targets[0]!), await upload(targets[1]!)];
  // These exceed the window of a stream, so each write ends only after its upload has had its turn.
  for (let i = 0; i < 64; i++) await upload(targets[1]!, 3);
  const statuses = [];
  for (const request of stalled) {
    const [fields] = await once(request.end(), "response");
    statuses.push(fields[":status"]);
  }
  for (const session of sessions) session.destroy();
  assert.deepEqual(statuses, [429, 429]);
});

test("over HTTP/2, many streams hold up no answer, and end with their client", async () => {
  await using server = await startTestServer();
  const { address } = apiOf(server);
  const watchers = async () => (await metrics(address)).get("etcd_debugging_mvcc_watcher_total");
  const session = connect(`http://${address}`);
  const ask = (method: string, path: string, body?: string) =>
    session.request({ ":method": method, ":path": `/v1/${path}` }).end(body);
  const streams = Array.from({ length: 20 }, () => ask("GET", "watch?key=a"));
  await Promise.all(streams.map((stream) => once(stream, "response")));
  assert.equal(await text(ask("PUT", "keys/a", "1")), '{"revision":2}\n');
  assert.deepEqual([await text(ask("GET", "keys/a")), await text(ask("HEAD", "keys"))], ["1", ""]);
  assert.match(await text(ask("GET", "keys/%zz")), /"status":400/);
  const events = await apiOf(server).events("key=a");
  await until(async () => (await watchers()) === 21);
  events[Symbol.dispose]();
  session.destroy();
  await until(async () => (await watchers()) === 0);
});

test("the member keeps only the position of a reader that stops", async (t) => {
  const { server, fixture } = await startFixture(t);
  const api = apiOf(server);
  using events = await api.events("key=slow");
  await events.until("ready");
  const slow = async () =>
    (await metrics(api.address)).get("etcd_debugging_mvcc_slow_watcher_total");
  let revision = 0;
  // A watcher also counts as slow while a long value is being encoded as JSON.
  for (let megabytes = 0; megabytes < SOCKETS_MEGABYTES || (await slow()) === 0; megabytes += 4) {
    assert.ok(megabytes < 100);
    for (let n = 0; n < 4; n++) await api.put("keys/slow", "x".repeat(1_000_000));
  }
  for (const value of "ab") revision = (await api.put("keys/slow", value)).json.revision;
  // This call returns only when the compaction has stopped waiting for the reader.
  await fixture.rpc.call(kv.compact, { revision, physical: true });
  assert.deepEqual((await events.until("reset")).at(-1)!.data, { reason: "compacted" });
  assert.equal((await events.next())!.data.keys[0].value, "b");
});

test("heartbeats keep a key alive with a full database, and their end removes it", async (t) => {
  const { server, fixture } = await startFixture(t);
  const api = apiOf(server);
  const newLeases = await countNewLeases(fixture.rpc);
  const beat = () => Promise.all([api.put("keys/a?ttl=100"), api.put("services/a/a:1?ttl=100")]);
  const first = (await beat()).map(({ json }) => json);
  await server.fillDatabase();
  assert.equal(await statusOf(api.put("keys/b")), 507);
  for (let round = 0; round < 3; round++) {
    await server.clock.advance(60_000);
    assert.deepEqual(
      (await beat()).map(({ json }) => json),
      first,
    );
  }
  await server.clock.advance(101_000);
  await until(async () => (await newLeases()) === 0);
  assert.equal(await statusOf(api.get("keys/a")), 404);
});

test("a TTL below the cluster's minimum has heartbeats, too", async () => {
  await using server = await startTestServer({ flags: ["--election-timeout=40000"] });
  const { json } = await apiOf(server).put("keys/a?ttl=1");
  assert.equal(json.ttl, 60);
  assert.deepEqual((await apiOf(server).put("keys/a?ttl=1")).json, json);
});

test("a mount's stream resets after a restore, and ends when the mount closes", async (t) => {
  const { server, fixture } = await startFixture(t);
  using mounted = await mount(fixture.rpc);
  await mounted.api.put("keys/a", "saved");
  const backup = await server.snapshot();
  using events = await mounted.api.events("");
  await events.until("ready");
  await mounted.api.put("keys/a", "lost");
  await events.until("change");
  await server.restore(backup);
  const [reset, keys] = await events.until("ready");
  assert.deepEqual([reset!.data.reason, keys!.data.keys[0].value], ["restored", "saved"]);
  mounted.httpApi.close();
  assert.equal((await events.next())!.data.status, 503);
  assert.equal(await events.next(), undefined);
});

test("a cluster with a bumped revision takes no `since` of a watch for a Unix time", async () => {
  await using server = await startTestServer();
  await server.restore(await server.snapshot(), { bumpRevision: 1e9 });
  const { status, text: events } = await apiOf(server).get("watch?since=1000000500&once=true");
  assert.deepEqual([status, events.includes('"reason":"restored"')], [200, true], events);
});

test("a member that is cut off says what may have happened, and ends its streams", async () => {
  await using members = await cluster(3);
  const leader = await members.leader();
  const api = new ApiClient(leader.endpoint);
  using events = await api.events("");
  await events.until("ready");
  await members.partition([leader]);
  const answers = Promise.all([
    statusOf(api.put("keys/a")),
    statusOf(api.get("keys/a")),
    statusOf(api.get("watch")),
    api
      .with({ accept: "text/event-stream" })
      .events("")
      .then((each) => each.next()),
    events.next(),
  ]);
  let isAnswered = false;
  void answers.finally(() => (isAnswered = true));
  await until(async () => (await members.clock.advance(1000), isAnswered));
  const [put, get, watch, forBrowser, ended] = await answers;
  assert.deepEqual([get, watch, forBrowser!.data.status, ended!.data.status], [503, 503, 503, 503]);
  assert.equal(put, 504);
});
