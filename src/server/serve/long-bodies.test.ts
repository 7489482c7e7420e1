/** Requests with long bodies that go on to wait, many on one connection of HTTP/2. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { type ClientHttp2Stream, connect } from "node:http2";
import { json } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { until } from "../../../test/lib/until.ts";
import { startTestServer } from "../embedded/index.ts";

/** More than the answers that are made for one connection at a time. */
const WAITERS = 12;
const NAME = btoa("job");

async function connection(t: TestContext, bodyBytes: number) {
  const server = await startTestServer();
  const session = connect(`http://${server.endpoints[0]!.replace("http://", "")}`);
  t.after(async () => {
    session.destroy();
    await server[Symbol.asyncDispose]();
  });
  const send = (method: string, path: string, body: object): ClientHttp2Stream =>
    session
      .request({ ":method": method, ":path": path }, { endStream: false })
      .on("error", () => {})
      .end(JSON.stringify(body).padEnd(bodyBytes));
  const post = (path: string, body: object): Promise<any> => json(send("POST", path, body));
  return { send, post };
}

// The gateway reads the first at once, and the second in slices.
for (const bodyBytes of [20_000, 200_000]) {
  test(`locks of ${bodyBytes} bytes that wait hold up no read and no unlock`, async (t) => {
    const { post } = await connection(t, bodyBytes);
    const turns = Array.from({ length: WAITERS + 1 }, async (_, at) => {
      await post("/v3/lease/grant", { ID: at + 1, TTL: 600 });
      return post("/v3/lock/lock", { name: NAME, lease: at + 1 });
    });
    const queue = { key: NAME, range_end: btoa("joc"), count_only: true };
    await until(async () => Number((await post("/v3/kv/range", queue)).count) === turns.length);
    await Promise.all(
      turns.map(async (turn) => post("/v3/lock/unlock", { key: (await turn).key })),
    );
    assert.equal((await post("/v3/kv/range", queue)).count, undefined);
  });
}

for (const [method, path] of [
  ["POST", "/v3/election/observe"],
  ["GET", "/v1/watch?key=a"],
] as const) {
  test(`streams of ${path} with long bodies hold up no read`, async (t) => {
    const { send, post } = await connection(t, 20_000);
    await post("/v3/lease/grant", { ID: 1, TTL: 600 });
    await post("/v3/election/campaign", { name: NAME, lease: 1 });
    for (let at = 0; at < WAITERS; at++) await once(send(method, path, { name: NAME }), "response");
    assert.ok((await post("/v3/kv/range", { key: NAME })).header);
  });
}
