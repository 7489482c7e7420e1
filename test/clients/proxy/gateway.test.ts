import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, createServer, type Server } from "node:net";
import { text } from "node:stream/consumers";
import { test, type TestContext } from "node:test";
import * as tls from "node:tls";
import { serverProgram } from "../../lib/binaries.ts";
import { Pki } from "../../lib/pki.ts";
import { freePort, run } from "../../lib/processes.ts";
import { startProxy } from "../../lib/proxy.ts";
import { until } from "../../lib/until.ts";

/**
 * A server that answers with its port and the request, after the client has half-closed the
 * connection.
 */
async function echo(t: TestContext, port: number): Promise<Server> {
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    socket.on("error", () => {}).write(`${port} `);
    socket.pipe(socket);
  });
  t.after(() => server.close());
  await once(server.listen(port, "127.0.0.1"), "listening");
  return server;
}

test("connections take turns over the endpoints that can be reached", async (t) => {
  const [a, b] = [await freePort(), await freePort()];
  const servers = [await echo(t, a), await echo(t, b)];
  const gateway = await startProxy("gateway", [`http://127.0.0.1:${a}`, `localhost:${b}`]);
  t.after(() => gateway.kill());
  const ask = () => text(connect(gateway.ports.client, "127.0.0.1").end("hi")).catch(() => "");
  assert.deepEqual([await ask(), await ask()], [`${a} hi`, `${b} hi`]);
  servers[0]!.close();
  assert.deepEqual([await ask(), await ask()], [`${b} hi`, `${b} hi`]);
  servers[1]!.close();
  assert.equal(await ask(), "");
  // The only endpoint that is back is used before the minute of `--retry-delay` is over.
  await echo(t, a);
  assert.equal(await ask(), `${a} hi`);
  await until(() => /"deactivated endpoint".*"activated"/s.test(gateway.log()));
});

test("an endpoint that is the gateway itself is refused (CVE-2020-15114)", async () => {
  const port = await freePort();
  const flags = [`--listen-addr=127.0.0.1:${port}`, `--endpoints=localhost:${port}`];
  const { code, stdout } = await run(serverProgram("quord"), ["gateway", "start", ...flags]);
  assert.equal(code, 1);
  assert.match(stdout, /should not resolve to the gateway listen addr/);
});

test("clients check a member's certificate, and the gateway says so (CVE-2020-15136)", async (t) => {
  const pki = new Pki();
  pki.issue("server", { hosts: "DNS:db.test" });
  const pair = { cert: pki.read("server.crt"), key: pki.read("server.key") };
  const port = await freePort();
  const server = tls.createServer(pair, (socket) => socket.on("error", () => {}).end("served"));
  await once(server.listen(port, "127.0.0.1"), "listening");
  const flags = [`--trusted-ca-file=${pki.path("ca.crt")}`];
  const gateway = await startProxy("gateway", [`https://127.0.0.1:${port}`], { flags });
  t.after(() => gateway.kill().then(() => server.close()));
  const ask = (servername: string) =>
    text(tls.connect(gateway.ports.client, "127.0.0.1", { ca: pki.read("ca.crt"), servername }));
  assert.equal(await ask("db.test"), "served");
  await assert.rejects(ask("other.test"), { code: "ERR_TLS_CERT_ALTNAME_INVALID" });
  await until(() => gateway.log().includes("--trusted-ca-file has no effect"));
});
