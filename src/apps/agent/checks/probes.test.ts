import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { createServer as createSecureServer } from "node:https";
import { type AddressInfo, createServer as createTcpServer, type Server } from "node:net";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { Server as GrpcServer, ServerCredentials, status } from "@grpc/grpc-js";
import { Pki } from "../../../../test/lib/pki.ts";
import { freePort, freshDir } from "../../../../test/lib/processes.ts";
import { until } from "../../../../test/lib/until.ts";
import { api, decodeMessage, encodeMessage } from "../../../wire/proto/index.ts";
import { Setting } from "../setting.ts";
import { probeOf } from "./probes.ts";
import { readCheck } from "./read-check.ts";

const pki = new Pki();
pki.issue("service", { hosts: "DNS:api.example" });
pki.issue("agent");
const TLS = "tls: {cacert: ca.crt, cert: agent.crt, key: agent.key, server-name: api.example}";

/** The result of one run of a check of the instance at this port. */
function run(check: string, port: number, signal = new AbortController().signal): Promise<string> {
  const setting = Setting.parse(pki.path("agent.yaml"), Buffer.from(`{${check}}`));
  return probeOf(readCheck(setting, { host: "127.0.0.1", port }).target)(signal).then(
    () => "passes",
    ({ message }: Error) => message,
  );
}

async function listen(t: TestContext, server: Server): Promise<number> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => void server.close());
  return (server.address() as AddressInfo).port;
}

/** Answers with the status in the path, and with a body that never ends. */
function answer({ url, headers }: IncomingMessage, response: ServerResponse): void {
  const isOwn = url === "/own" && headers.host === "shop" && headers.authorization === "Bearer a";
  response.writeHead(isOwn ? 200 : Number(/\d+/.exec(url!) ?? 400), { Location: "/200" });
  response.flushHeaders();
}

test("a TCP check passes while the port is open", async (t) => {
  const [open, closed] = [await listen(t, createTcpServer()), await freePort()];
  assert.equal(await run("tcp: true", open), "passes");
  assert.equal(await run(`tcp: ":${open}"`, closed), "passes");
  const refused = `dial tcp 127.0.0.1:${closed}: connect: connection refused`;
  assert.equal(await run("tcp: true", closed), refused);
});

test("an HTTP check passes on 2xx, follows no redirect, and shows no query", async (t) => {
  const port = await listen(t, createServer(answer));
  assert.equal(await run("http: /200", port), "passes");
  assert.equal(await run(`http: "http://127.0.0.1:${port}/204"`, 1), "passes");
  assert.equal(
    await run("http: /302", port),
    "GET /302: status 302 to /200; follow-redirects is off",
  );
  assert.equal(await run("http: /503?token=secret", port), "GET /503: status 503");
  const headers = "headers: {host: shop, Authorization: Bearer a}";
  assert.equal(await run(`http: /own, ${headers}`, port), "passes");
});

test("an HTTPS check verifies the service, and shows its own certificate", async (t) => {
  const [cert, key, ca] = ["service.crt", "service.key", "ca.crt"].map((name) => pki.read(name));
  const port = await listen(t, createSecureServer({ cert, key, ca, requestCert: true }, answer));
  assert.equal(await run(`http: /200, ${TLS}`, port), "passes");
  assert.match(await run("http: /200, tls: {cacert: ca.crt}", port), /x509: .* 127\.0\.0\.1/);
  const withoutOwn = "http: /200, tls: {insecure-skip-tls-verify: true}";
  assert.match(await run(withoutOwn, port), /certificate required/);
});

test("an answer that is no usual HTTP fails the check at once", async (t) => {
  const upgrade = "HTTP/1.1 101 Yes\r\nConnection: upgrade\r\nUpgrade: other\r\n\r\n";
  for (const text of ["", "SSH-2.0\r\n", upgrade]) {
    const server = createTcpServer((socket) => socket.once("data", () => socket.end(text)));
    assert.match(await run("http: /", await listen(t, server)), /EOF|not HTTP|status 101/);
  }
});

test("a service that says nothing is left at the signal, and its connection closed", async (t) => {
  for (const check of ["http: /", "http: /, tls: {}", "grpc: true"]) {
    const server = createTcpServer();
    const stop = new AbortController();
    const result = run(check, await listen(t, server), stop.signal);
    const [socket] = await once(server, "connection");
    await once(socket, "data");
    stop.abort();
    assert.notEqual(await result, "passes");
    await once(
      socket.on("error", () => {}),
      "close",
    ).catch(() => {});
  }
});

/** The health service of another implementation of gRPC. */
async function listenGrpc(t: TestContext, credentials: ServerCredentials): Promise<number> {
  const { SERVING, NOT_SERVING } = api.SERVING_STATUS;
  const statuses: Record<string, 1 | 2> = { "": SERVING, orders: NOT_SERVING };
  const same = (bytes: Buffer): Buffer => bytes;
  const server = new GrpcServer();
  server.register<Buffer, Buffer>(
    "/grpc.health.v1.Health/Check",
    (({ request }: { request: Buffer }, reply: (error: unknown, bytes?: Buffer) => void) => {
      const found = statuses[decodeMessage(api.HealthCheckRequest, request).service];
      if (found === undefined) reply({ code: status.NOT_FOUND, details: "unknown service" });
      else reply(null, Buffer.from(encodeMessage(api.HealthCheckResponse, { status: found })));
    }) as never,
    same,
    same,
    "unary",
  );
  t.after(() => server.forceShutdown());
  return new Promise((resolve) => {
    server.bindAsync("127.0.0.1:0", credentials, (_, port) => resolve(port));
  });
}

test("a gRPC check passes on SERVING, with and without TLS", async (t) => {
  const port = await listenGrpc(t, ServerCredentials.createInsecure());
  assert.equal(await run("grpc: true", port), "passes");
  assert.equal(await run("grpc: true, service: orders", port), "grpc.health.v1: NOT_SERVING");
  assert.match(await run("grpc: true, service: other", port), /NotFound desc = unknown service/);
  assert.match(await run("grpc: true", await freePort()), /connection refused/);
  const pair = { cert_chain: pki.read("service.crt"), private_key: pki.read("service.key") };
  const secure = await listenGrpc(t, ServerCredentials.createSsl(pki.read("ca.crt"), [pair], true));
  assert.equal(await run(`grpc: true, ${TLS}`, secure), "passes");
});

test("a command runs beside the file, and the beginning of its output is the reason", async () => {
  assert.equal(await run("command: [test, -f, ca.crt]", 1), "passes");
  const reason = await run('command: [sh, -c, "echo disk; echo full; seq 999; exit 2"]', 1);
  assert.match(reason, /^exit status 2: disk full 1 2 3 .{184}$/);
});

test("nothing keeps reading from a process that a command leaves in the background", async () => {
  const mark = join(freshDir(), "closed");
  const writer = `trap '' PIPE; for n in $(seq 600); do echo || exec touch ${mark}; sleep 0.1; done`;
  assert.equal(await run(`command: [sh, -c, "(${writer}) &"]`, 1), "passes");
  await until(() => existsSync(mark));
});
