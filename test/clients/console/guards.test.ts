import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { gunzipSync } from "node:zlib";
import { Download } from "../../../src/apps/console/api/request.ts";
import { ROUTES } from "../../../src/apps/console/api/routes.ts";
import { type ConsoleOptions, openConsole } from "../../../src/apps/console/index.ts";
import { Problem } from "../../../src/server/http-api/index.ts";
import { ROUTES as V1 } from "../../../src/server/http-api/routes.ts";
import { freePort } from "../../lib/processes.ts";
import { until } from "../../lib/until.ts";
import { startFixture } from "../../lib/clients/fixture.ts";
import { Caller, codeOf } from "./caller.ts";

const SCRIPT = "console.log(1);".repeat(100);
const FILES: Readonly<Record<string, string>> = {
  "index.html": '<script src="./assets/main-ABCD2345.js"></script>',
  "assets/main-ABCD2345.js": SCRIPT,
};

async function opened(t: TestContext, changes: Partial<ConsoleOptions> = {}) {
  const { server, fixture } = await startFixture(t);
  const asked: string[] = [];
  const options: ConsoleOptions = {
    connection: { endpoints: server.endpoints },
    listen: { host: "127.0.0.1", port: 0 },
    isReadOnly: false,
    readPageFile: async (path) => (
      asked.push(path), FILES[path] ? Buffer.from(FILES[path]) : undefined
    ),
    log: assert.fail,
    ...changes,
  };
  const running = await openConsole(options);
  t.after(() => running.close());
  const caller = await Caller.of(running.newLink());
  return { running, caller, fixture, options, asked };
}

/** Each request of `/v1/` and `/api/`. */
const LINES = [
  ...Object.entries(V1).flatMap(([path, operations]) =>
    Object.keys(operations).map((method) => `${method} ${path.replaceAll(/{\w+}/g, "a")}`),
  ),
  ...Object.keys(ROUTES),
];

test("a link opens one session, and nothing but its token gets an answer", async (t) => {
  const { running, caller } = await opened(t);
  const link = running.newLink();
  const stranger = new Caller(link);
  const code = codeOf(link);
  const lookalikes = [
    {},
    { authorization: `Bearer ${code}` },
    { authorization: `Basic ${btoa("root:")}` },
    { cookie: `token=${caller.token}` },
  ];
  for (const line of [...LINES, "GET /api/session"]) {
    for (const headers of lookalikes)
      assert.equal(await stranger.status(line, { headers }), 401, line);
  }
  const answers = await Promise.all([1, 2, 3].map(() => stranger.signIn({ code })));
  assert.deepEqual(answers.map(({ status }) => status).toSorted(), [200, 401, 401]);
  for (const { headers } of answers) {
    assert.equal(headers["set-cookie"], undefined);
    assert.doesNotMatch(headers["www-authenticate"] ?? "", /Basic/);
  }
  assert.equal(await caller.status("PUT /v1/keys/a", { body: "1" }), 200);
  assert.equal(await caller.status("DELETE /api/session"), 200);
  assert.equal(await caller.status("GET /v1/keys/a"), 401);
});

test("the end of a link's session ends its events, and those of no other", async (t) => {
  const { running, caller, fixture } = await opened(t);
  const other = await Caller.of(running.newLink());
  const follow = (each: Caller) => each.follow("GET /v1/watch?prefix=");
  const [ended, kept] = [await follow(caller), await follow(other)];
  await caller.ask("DELETE /api/session");
  await fixture.client.put("a", "secret");
  await until(() => kept.text.includes("secret") && (ended.isClosed || /secret/.test(ended.text)));
  assert.doesNotMatch(ended.text, /secret/);
  assert.equal(kept.isClosed, false);
});

test("a foreign Host, Origin or site is refused even with the token, and gets no CORS", async (t) => {
  const { caller } = await opened(t);
  const cases: readonly (readonly [status: number, headers: Record<string, string>])[] = [
    [200, { origin: caller.origin, "sec-fetch-site": "same-origin" }],
    [200, { host: "localhost:9", origin: "http://localhost:9" }],
    [200, { host: "[::1]:9" }],
    [200, { origin: "https://proxy.test", "sec-fetch-site": "same-origin" }],
    [421, { host: "rebound.test", origin: "http://rebound.test" }],
    [421, { host: "127.0.0.1.rebound.test" }],
    [421, { host: "0.0.0.0" }],
    [403, { origin: "http://127.0.0.1:9" }],
    [403, { origin: "null" }],
    [403, { "sec-fetch-site": "same-site" }],
    [403, { "sec-fetch-site": "cross-site", "sec-fetch-dest": "iframe" }],
  ];
  for (const [status, headers] of cases) {
    for (const line of ["PUT /v1/keys/a", "GET /v1/keys/a", "GET /api/session", "GET /keys"]) {
      const answer = await caller.ask(line, { headers });
      assert.equal(answer.status, status, `${line} ${JSON.stringify(headers)}`);
      assert.doesNotMatch(Object.keys(answer.headers).join(), /access-control/);
      assert.equal(answer.headers["x-content-type-options"], "nosniff");
    }
  }
  const headers = { "sec-fetch-site": "cross-site", "sec-fetch-dest": "document" };
  assert.equal(await caller.status("GET /keys", { headers }), 200, "a link in a chat");
  assert.equal(await caller.status("GET /v1/keys/a", { headers }), 403);
});

test("with --read-only, every request but GET is refused, and no GET writes", async (t) => {
  const { caller, fixture } = await opened(t, { isReadOnly: true });
  const { revision } = await fixture.client.put("a", "1");
  for (const line of LINES.filter((each) => !each.startsWith("GET "))) {
    const { status, text } = await caller.ask(line);
    assert.deepEqual([status, text.includes("--read-only")], [403, true], line);
  }
  const headers = { "x-http-method-override": "DELETE" };
  assert.equal((await caller.ask("GET /v1/keys/a", { headers })).text, "1");
  assert.equal(await caller.status("GET /v1/rollback?key=a&to=1"), 200);
  assert.equal(await fixture.revision(), revision);
});

test("the page has a strict policy, and a stored value cannot run", async (t) => {
  const { caller } = await opened(t);
  const [first, second] = [await caller.ask("GET /"), await caller.ask("GET /history?key=a.b")];
  const policy = String(first.headers["content-security-policy"]);
  assert.equal(second.headers["content-security-policy"], policy);
  assert.match(policy, /default-src 'none'.*frame-ancestors 'none'.*trusted-types-for 'script'/);
  assert.doesNotMatch(policy, /unsafe|\*/);
  await caller.ask("PUT /v1/keys/a.html", { body: "<script>" });
  for (const path of ["/v1/keys/a.html", "/v1/keys/<script>", "/api/<script>"]) {
    const { headers } = await caller.ask(`GET ${path}`);
    assert.match(String(headers["content-security-policy"]), /^sandbox/);
    assert.doesNotMatch(headers["content-type"]!, /html/);
  }
});

test("assets are compressed and cached, and no other file is read", async (t) => {
  const { caller, asked } = await opened(t);
  const get = (headers = {}) => caller.ask("GET /assets/main-ABCD2345.js", { headers });
  const { bytes, headers } = await get({ "accept-encoding": "br, gzip" });
  assert.equal(`${gunzipSync(bytes)}`, SCRIPT);
  assert.match(headers["cache-control"]!, /immutable/);
  assert.equal((await get({ "accept-encoding": "gzip;q=0" })).text, SCRIPT);
  assert.equal((await get({ "if-none-match": headers.etag })).status, 304);
  for (const path of ["/assets/../a.js", "/assets/..%2fa.js", "/assets/a/b.js", "/console.cjs"]) {
    assert.equal(await caller.status(`GET ${path}`), 404, path);
  }
  assert.deepEqual([...new Set(asked)], ["assets/main-ABCD2345.js"]);
});

test("bad requests get their cause", async (t) => {
  const { caller } = await opened(t);
  const signIn = (body: string) => caller.status("POST /api/session", { body });
  for (const body of ["", "{", "[]", "null", '{"code":1}']) assert.equal(await signIn(body), 400);
  assert.equal(await signIn(" ".repeat(5000)), 413);
  assert.equal(await caller.status("PUT /api/session"), 405);
  assert.equal(await caller.status("POST /keys"), 405);
  assert.equal(await caller.status("GET /api/nothing"), 404);
});

test("a download that fails half way does not look whole", async (t) => {
  const { caller } = await opened(t);
  function* parts(count: number, fails: boolean) {
    for (let at = 0; at < count; at++) yield new Uint8Array(1024 * 1024);
    if (fails) throw new Problem(503, "the member is gone");
  }
  const get = (count: number, fails: boolean) => {
    const handler = async () => new Download('a "b".db', parts(count, fails));
    Object.assign(ROUTES, { "GET /api/file": { handler, parameters: [] } });
    return caller.ask("GET /api/file");
  };
  const { bytes, headers } = await get(8, false);
  assert.equal(bytes.length, 8 * 1024 * 1024);
  assert.equal(headers["content-disposition"], 'attachment; filename="a__b_.db"');
  assert.equal((await get(0, true)).status, 503);
  await assert.rejects(get(2, true), /aborted/);
});

test("a cluster that gets users asks for --user, and keeps the session", async (t) => {
  const { caller, fixture, options } = await opened(t);
  await fixture.client.users.add("root", "secret");
  await fixture.client.users.grantRole("root", "root");
  await fixture.client.auth.enable();
  const { status, text } = await caller.ask("GET /v1/keys");
  assert.deepEqual([status, text.includes("--user")], [403, true]);
  const credentials = { username: "root", password: "wrong" };
  const connection = { ...options.connection, credentials };
  await assert.rejects(openConsole({ ...options, connection }), /invalid user ID or password/);
});

test("without TLS, the console listens only on loopback", async (t) => {
  const { options } = await opened(t);
  for (const host of ["0.0.0.0", "::", ""]) {
    await assert.rejects(openConsole({ ...options, listen: { host, port: 0 } }), /--listen-cert/);
  }
});

test("below an external URL, paths count with and without its own", async (t) => {
  const { options, fixture } = await opened(t);
  const refusals = {
    "http://a.test/": /must begin with https/,
    "a.test": /must begin with https/,
    "https://ann:secret@a.test/": /no user/,
    "https://a.test/?a": /no user/,
    "https://a.test/a$b/": /takes letters/,
    "https://a.test//b.test/": /single slashes/,
    "https://a.test/api": /cannot begin/,
    "https://a.test/": /needs a cluster with users/,
  };
  for (const [externalUrl, refusal] of Object.entries(refusals)) {
    await assert.rejects(openConsole({ ...options, externalUrl }), refusal);
  }
  await fixture.client.users.add("root", "secret");
  await fixture.client.users.grantRole("root", "root");
  await fixture.client.auth.enable();
  const listen = { host: "127.0.0.1", port: await freePort() };
  const running = await openConsole({ ...options, listen, externalUrl: "https://a.test/b.c/d" });
  t.after(() => running.close());
  assert.equal(running.newLink(), "https://a.test/b.c/d/");
  const stranger = new Caller(`http://127.0.0.1:${listen.port}`);
  const caller = await stranger.as({ name: "root", password: "secret" });
  assert.equal(await caller.status("PUT /b.c/d/v1/keys/b.c/d//e", { body: "1" }), 200);
  assert.equal((await caller.ask("GET /v1/keys?key=b.c/d//e")).text, "1");
  assert.equal(await stranger.status("GET /b.c/d/v1/keys"), 401);
  for (const path of ["/", "//keys", "/b.c/d", "/b.c/d/", "/b.c/d/keys"]) {
    assert.match((await caller.ask(`GET ${path}`)).text, /src="\/b\.c\/d\/assets\//, path);
  }
  const cases = [
    [200, { host: "a.test", origin: "https://a.test" }],
    [200, { origin: "https://a.test" }],
    [403, { host: "a.test", origin: "https://a.test:8443" }],
    [403, { origin: "https://a.test", "sec-fetch-site": "same-site" }],
    [421, { host: "b.test", "x-forwarded-host": "a.test" }],
  ] as const;
  for (const [status, headers] of cases) {
    const answer = await caller.ask("GET /api/session", { headers });
    assert.equal(answer.status, status, JSON.stringify(headers));
    assert.equal(answer.text.includes("--external-url"), status !== 200);
  }
});

test("the page's probe of the cluster does not show in the activity", async (t) => {
  const { caller } = await opened(t);
  const activity = caller.ask("GET /api/cluster/activity");
  do assert.equal(await caller.status("GET /api/cluster/probe"), 200);
  while (!(await Promise.race([activity, sleep(100)])));
  assert.deepEqual(JSON.parse((await activity).text).prefixes, []);
});
