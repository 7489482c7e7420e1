import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { test, type TestContext } from "node:test";
import { setImmediate } from "node:timers/promises";
import { deferred } from "../../common/base/index.ts";
import type { Exchange } from "./exchange.ts";
import { Http1Server } from "./http1-server.ts";
import { Intake, type TurnBudget } from "./intake.ts";
import type { Web } from "./web.ts";

async function clientOf(t: TestContext, web: Web, turns: TurnBudget): Promise<Socket> {
  const http = new Http1Server({ web, intake: new Intake(turns), onError: assert.ifError });
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    t.after(() => socket.destroy());
    socket.once("data", (head: Buffer) => http.accept(socket, head, () => {}));
  });
  t.after(() => {
    http.close();
    server.close();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return connect((server.address() as AddressInfo).port, "127.0.0.1");
}

test("a line end that comes late after the last request does not cut a long answer", async (t) => {
  const body = "x".repeat(1_000_000);
  const answered = deferred<void>();
  const web = {
    upgrade: () => undefined,
    serve: (exchange: Exchange) => {
      exchange.respond(200, {}, body);
      answered.resolve();
    },
  } as unknown as Web;
  const client = (
    await clientOf(t, web, { turnIsSpent: () => false, soon: queueMicrotask })
  ).pause();
  client.write("POST / HTTP/1.0\r\nContent-Length: 0\r\n\r\n");
  await answered.promise;
  await setImmediate();
  client.write("\r\n");
  const answer = Buffer.concat(await client.toArray()).toString();
  assert.equal(answer.split("\r\n\r\n")[1]!.length, body.length);
});

test("all reads of a request that wait together get their turn", async (t) => {
  const ran: string[] = [];
  const web = {
    upgrade: () => undefined,
    serve: (exchange: Exchange) => {
      for (const name of ["a", "b"]) exchange.whenCapacity(() => ran.push(name));
      exchange.whenCapacity(() => exchange.respond(200, {}, ran.join()));
    },
  } as unknown as Web;
  const client = await clientOf(t, web, { turnIsSpent: () => true, soon: globalThis.setImmediate });
  client.write("GET / HTTP/1.0\r\n\r\n");
  assert.match(Buffer.concat(await client.toArray()).toString(), /\r\n\r\na,b$/);
});

test("the first head of a connection, which has a time limit, is read although others wait", async (t) => {
  const served = deferred<Exchange>();
  const web = { upgrade: () => undefined, serve: served.resolve } as unknown as Web;
  const client = await clientOf(t, web, { turnIsSpent: () => true, soon: () => {} });
  t.after(() => client.destroy());
  client.write(`POST /a HTTP/1.0\r\nContent-Length: 9000\r\n\r\n${"x".repeat(9000)}`);
  assert.equal((await served.promise).path, "/a");
});
