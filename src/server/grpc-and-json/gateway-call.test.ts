import assert from "node:assert/strict";
import { test } from "node:test";
import { Metadata, OK } from "../../wire/grpc/index.ts";
import { api, encodeMessage } from "../../wire/proto/index.ts";
import type { Exchange } from "./exchange.ts";
import { GatewayCall } from "./gateway-call.ts";
import { ROUTES } from "./gateway-routes.ts";
import { JsonReply } from "./json-reply.ts";

/** The HTTP chunks of a watch whose responses have these numbers of events, of 30 KB each. */
function chunksOf(counts: readonly number[]): Promise<string[]> {
  const { promise, resolve } = Promise.withResolvers<string[]>();
  const chunks: string[] = [];
  const exchange: Partial<Exchange> = {
    bufferedBytes: 0,
    begin: () => {},
    write: (part) => chunks.push(Buffer.from(part).toString()),
    end: () => resolve(chunks),
  };
  const call = new GatewayCall({
    route: ROUTES.get("/v3/watch")!,
    reply: new JsonReply(exchange as Exchange, {}),
    metadata: new Metadata([]),
    timeoutMs: undefined,
    stats: undefined,
  });
  for (const length of counts) {
    const events = Array.from({ length }, () => ({ kv: { value: new Uint8Array(30_000) } }));
    call.send(encodeMessage(api.WatchResponse, { events }));
  }
  call.end(OK);
  return promise;
}

const eventCount = (json: string): number => JSON.parse(json).result.events.length;

test("each response of a watch is one HTTP chunk, which etcd3gw parses by itself", async () => {
  const counts = [1, 3, 110, 1];
  assert.deepEqual((await chunksOf(counts)).map(eventCount), counts);
});

test("a huge response is not held whole", async () => {
  const chunks = await chunksOf([200]);
  assert.equal(chunks.length, 2);
  assert.equal(eventCount(chunks.join("")), 200);
});
