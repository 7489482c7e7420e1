// Needs its own process: the system's certificate authorities are read only once.
/** Only the proxies of these tests know the name `s3.test`, and they forward it to loopback. */
import assert from "node:assert/strict";
import { createServer, type Server } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { connect, createServer as createTcpServer } from "node:net";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { Pki } from "../../../test/lib/pki.ts";
import { s3Settings } from "./s3-settings.ts";
import { KEYS, listen, says, scripted, type Setup, storeAt } from "./testkit.ts";

const pki = new Pki();
pki.issue("issuing", { isAuthority: true });
pki.issue("other", { isAuthority: true });
pki.issue("s3", { by: "issuing", hosts: "DNS:s3.test,IP:127.0.0.1" });

pki.issue("company", { isAuthority: true, by: "company" });
pki.issue("inner", { by: "company" });
// Node reads the system's authorities once, at their first use.
process.env["SSL_CERT_FILE"] = pki.path("company.crt");

const PAIR = { cert: `${pki.read("s3.crt")}${pki.read("issuing.crt")}`, key: pki.read("s3.key") };

const trusting = (name: string) => ({ "s3-cacert": pki.path(`${name}.crt`) });
const read = (endpoint: string, setup: Setup) => text(storeAt(endpoint, setup).get("x"));

function startServer(t: TestContext): Promise<number> {
  return listen(
    t,
    createTlsServer(PAIR, (_, response) => response.end("content")),
  );
}

/**
 * A proxy that accepts the user `u` with the password `p@ss`, and connects every tunnel to the
 * server.
 */
async function startProxy(
  t: TestContext,
  targets: string[],
  proxy: Server = createServer(),
): Promise<number> {
  const port = await startServer(t);
  proxy.on("connect", ({ url, headers }, socket) => {
    socket.on("error", () => {});
    if (headers["proxy-authorization"] !== `Basic ${btoa("u:p@ss")}`) {
      return void socket.end("HTTP/1.1 407 Proxy Authentication Required\r\n\r\n");
    }
    targets.push(url!);
    socket.write("HTTP/1.1 200 OK\r\n\r\n");
    const onward = connect(port, "127.0.0.1").on("error", () => {});
    socket.pipe(onward).pipe(socket);
  });
  return listen(t, proxy);
}

test("the root or the intermediate authority is trusted if it is named, and no other", async (t) => {
  const endpoint = `https://127.0.0.1:${await startServer(t)}`;
  assert.equal(await read(endpoint, { flags: trusting("ca") }), "content");
  assert.equal(await read(endpoint, { flags: trusting("issuing") }), "content");
  for (const flags of [trusting("other"), {}]) {
    await assert.rejects(read(endpoint, { flags }), { problem: "refused", message: /certificate/ });
  }
});

test("without a named authority, those of the system are trusted (rke#1316)", async (t) => {
  const pair = { cert: pki.read("inner.crt"), key: pki.read("inner.key") };
  const server = createTlsServer(pair, (_, response) => response.end("content"));
  const endpoint = `https://127.0.0.1:${await listen(t, server)}`;
  assert.equal(await read(endpoint, {}), "content");
  await assert.rejects(read(endpoint, { flags: trusting("ca") }), { problem: "refused" });
});

test("HTTPS_PROXY gets a tunnel, in which the server's certificate is checked", async (t) => {
  const targets: string[] = [];
  const address = `127.0.0.1:${await startProxy(t, targets)}`;
  const setup = { flags: trusting("issuing"), env: { https_proxy: `u:p%40ss@${address}` } };
  assert.equal(await read("https://s3.test", setup), "content");
  assert.deepEqual(targets, ["s3.test:443"]);
  await assert.rejects(read("https://other.test", setup), { problem: "refused" });
  await assert.rejects(read("https://s3.test", { env: setup.env }), { problem: "refused" });
  const env = { HTTPS_PROXY: `http://u:wrong@${address}` };
  await assert.rejects(read("https://s3.test", { env }), {
    message: /^(?!.*wrong).* through the proxy 127.* 407 Proxy Auth/,
  });
});

test("a proxy may speak TLS itself", async (t) => {
  const proxy = createTlsServer(PAIR, ({ url }, response) => response.end(url));
  const url = `https://u:p%40ss@127.0.0.1:${await startProxy(t, [], proxy)}`;
  const setup = { flags: trusting("ca"), env: { HTTPS_PROXY: url, HTTP_PROXY: url } };
  assert.equal(await read("https://s3.test", setup), "content");
  assert.equal(await read("http://plain.test", setup), "http://plain.test/b/p/x");
  await assert.rejects(read("https://s3.test", { env: setup.env }), { problem: "refused" });
});

test("HTTP_PROXY gets the whole URL", async (t) => {
  const proxy = await scripted(t, [says(200, "content")]);
  const env = { HTTP_PROXY: proxy.endpoint.replace("//", "//u:p@") };
  assert.equal(await read("http://s3.test:9000", { env }), "content");
  assert.deepEqual(proxy.requests, ["GET http://s3.test:9000/b/p/x"]);
  const { host, "proxy-authorization": user } = proxy.headers[0]!;
  assert.deepEqual([host, user], ["s3.test:9000", `Basic ${btoa("u:p")}`]);
});

test("a proxy that is silent costs a bounded time, and a signal leaves it", async (t) => {
  const controller = new AbortController();
  const silent = createTcpServer((socket) => {
    socket.on("error", () => {});
    controller.abort(new Error("stop"));
  });
  const env = { HTTPS_PROXY: `127.0.0.1:${await listen(t, silent)}` };
  const patient = storeAt("https://s3.test", { env, silenceMs: 3_600_000 });
  await assert.rejects(text(patient.get("x", controller.signal)), { message: "stop" });
  await assert.rejects(read("https://s3.test", { env, silenceMs: 30 }), { problem: "unavailable" });
});

test("the proxy is chosen as in Go", () => {
  const proxyOf = (endpoint: string, env: object) =>
    s3Settings("s3://b", { flags: { "s3-endpoint": endpoint }, env: { ...KEYS, ...env } }).proxy;
  const both = { HTTPS_PROXY: "secure.test:1", HTTP_PROXY: "plain.test:2" };
  assert.equal(proxyOf("https://s3.test", both)?.host, "secure.test");
  assert.equal(proxyOf("http://s3.test", both)?.host, "plain.test");
  assert.equal(proxyOf("https://s3.test", { ...both, no_proxy: ".test:443" }), undefined);
  assert.equal(proxyOf("https://[::1]:9000", both), undefined);
  assert.throws(() => proxyOf("https://s3.test", { HTTPS_PROXY: "u:50%@a" }), /is not a URL/);
  assert.throws(() => proxyOf("http://s3.test", { HTTP_PROXY: "a:65536" }), /has the port 65536/);
});
