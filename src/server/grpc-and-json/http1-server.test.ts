import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { deferred } from "../../common/base/index.ts";
import type { Exchange } from "./exchange.ts";
import { Http1Server } from "./http1-server.ts";
import { Intake } from "./intake.ts";
import type { Web } from "./web.ts";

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
  const intake = new Intake({ turnIsSpent: () => false, soon: queueMicrotask });
  const http = new Http1Server({ web, intake, onError: assert.ifError });
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    socket.once("data", (head: Buffer) => http.accept(socket, head, () => {}));
  });
  t.after(() => {
    http.close();
    server.close();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const client = connect((server.address() as AddressInfo).port, "127.0.0.1").pause();
  client.write("POST / HTTP/1.0\r\nContent-Length: 0\r\n\r\n");
  await answered.promise;
  await setImmediate();
  client.write("\r\n");
  const answer = Buffer.concat(await client.toArray()).toString();
  assert.equal(answer.split("\r\n\r\n")[1]!.length, body.length);
});
