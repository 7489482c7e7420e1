import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { test, type TestContext } from "node:test";
import { Web } from "../grpc-and-json/index.ts";
import { listenHttp1 } from "./http1-port.ts";

const HOST = "127.0.0.1";
const LIMIT = { timeout: 120_000 };
const GET = "GET /page HTTP/1.1\r\nHost: localhost\r\n\r\n";

async function listen(t: TestContext, port = 0): ReturnType<typeof listenHttp1> {
  const onError = (error: unknown): void => assert.ifError(error);
  const page = { isGetOnly: true, make: async () => ({ status: 200, fields: {}, body: "hello" }) };
  const web = new Web({ pages: { folders: [], find: () => page }, onError });
  const address = { kind: "tcp", secure: false, host: HOST, port } as const;
  const listening = await listenHttp1(address, { web, onError, connectionsMax: 10 });
  t.after(listening.close);
  return listening;
}

/** Sends a text. `ended` resolves to all that the server has sent when the connection closes. */
function send(port: number, text: string): { socket: Socket; ended: Promise<string> } {
  let received = "";
  const socket = connect(port, HOST).on("error", () => {});
  socket.on("data", (chunk) => (received += chunk)).write(text);
  return { socket, ended: new Promise((resolve) => socket.on("close", () => resolve(received))) };
}

test("a request is answered, and closing ends its idle connection", LIMIT, async (t) => {
  const { port, close } = await listen(t);
  const { socket, ended } = send(port, GET);
  await once(socket, "data");
  close();
  assert.match(await ended, /^HTTP\/1.1 200 /);
});

test("a client of HTTP/2 is dropped without an answer", LIMIT, async (t) => {
  const { port } = await listen(t);
  assert.equal(await send(port, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n").ended, "");
});

test("an address in use is refused", LIMIT, async (t) => {
  const { port } = await listen(t);
  await assert.rejects(listen(t, port), /address already in use/);
});
