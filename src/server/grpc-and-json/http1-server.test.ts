import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { test, type TestContext } from "node:test";
import { setImmediate } from "node:timers/promises";
import type { Exchange } from "./exchange.ts";
import { Http1Server } from "./http1-server.ts";
import { Intake, type TurnBudget } from "./intake.ts";
import type { Web } from "./web.ts";

function clientOf(t: TestContext, web: Web, turns: TurnBudget): Promise<Socket> {
  return connectTo(t, new Http1Server({ web, intake: new Intake(turns), onError: assert.ifError }));
}

async function connectTo(t: TestContext, http: Http1Server): Promise<Socket> {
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
  const answered = Promise.withResolvers<void>();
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
  const served = Promise.withResolvers<Exchange>();
  const web = { upgrade: () => undefined, serve: served.resolve } as unknown as Web;
  const client = await clientOf(t, web, { turnIsSpent: () => true, soon: () => {} });
  t.after(() => client.destroy());
  client.write(`POST /a HTTP/1.0\r\nContent-Length: 9000\r\n\r\n${"x".repeat(9000)}`);
  assert.equal((await served.promise).path, "/a");
});

const GET = "GET / HTTP/1.1\r\nHost: a\r\n\r\n";
const LIMIT = { timeout: 60_000 };

/** A server with a request that it has not answered. `received` resolves when the server closes. */
async function underWay(
  t: TestContext,
  text = GET,
): Promise<{ http: Http1Server; exchange: Exchange; received: Promise<string> }> {
  const served = Promise.withResolvers<Exchange>();
  const web = { upgrade: () => undefined, serve: served.resolve } as unknown as Web;
  const intake = new Intake({ turnIsSpent: () => false, soon: queueMicrotask });
  const http = new Http1Server({ web, intake, onError: assert.ifError });
  const client = await connectTo(t, http);
  client.write(text);
  const received = client.toArray().then((chunks) => chunks.join(""));
  return { http, exchange: await served.promise, received };
}

test("a drain waits for the whole answer, and serves no request after it", LIMIT, async (t) => {
  const { http, exchange, received } = await underWay(t, GET + GET);
  const drained = http.drain(Infinity);
  await setImmediate();
  exchange.respond(200, {}, "x".repeat(8_000_000));
  await drained;
  const [head, body] = (await received).split("\r\n\r\n");
  assert.match(head!, /Connection: close/);
  assert.equal(body!.length, 8_000_000);
});

test("a drain waits for a long list, and for the first answer of a stream", LIMIT, async (t) => {
  for (const isStream of [false, true]) {
    const { http, exchange, received } = await underWay(t);
    if (isStream) exchange.releaseCapacity();
    else exchange.begin(200, {});
    const drained = http.drain(Infinity);
    await setImmediate();
    if (isStream) exchange.begin(200, {});
    exchange.end();
    await drained;
    assert.match(await received, /\r\n0\r\n\r\n$/);
  }
});

test("a drain waits neither for an idle connection nor for a stream", LIMIT, async (t) => {
  const [idle, stream] = [await underWay(t), await underWay(t)];
  idle.exchange.respond(200, {}, "");
  stream.exchange.releaseCapacity();
  stream.exchange.begin(200, {});
  for (const { http, received } of [idle, stream]) {
    await http.drain(Infinity);
    await received;
  }
});

test("a drain gives a stalled upload only the grace period", LIMIT, async (t) => {
  const { http, received } = await underWay(t, "PUT / HTTP/1.0\r\nContent-Length: 9\r\n\r\n");
  await http.drain(1);
  assert.equal(await received, "");
});
