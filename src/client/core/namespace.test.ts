import assert from "node:assert/strict";
import { test } from "node:test";
import { api, decodeMessage, encodeMessage } from "../../wire/proto/index.ts";
import { Namespace } from "./namespace.ts";

test("other work goes on while a long message is rewritten", async () => {
  const namespace = new Namespace(Uint8Array.of(7));
  const compare = Array.from({ length: 10_000 }, () => ({ key: Uint8Array.of(1) }));
  const request = encodeMessage(api.TxnRequest, { compare });
  let hasTurned = false;
  setImmediate(() => (hasTurned = true));
  const entered = await namespace.enter(api.TxnRequest, request);
  assert.ok(hasTurned);
  assert.deepEqual(entered, namespace.enterAtOnce(api.TxnRequest, request));
});

test("a long list in the response to a txn is not moved to make room for its length", async (t) => {
  const listing = (...key: number[]) => {
    const pair = { key: Uint8Array.from(key), value: new Uint8Array(1000) };
    const responseRange = { kvs: Array.from({ length: 5000 }, () => pair), count: 5000 };
    return encodeMessage(api.TxnResponse, { responses: [{ responseRange }, { responsePut: {} }] });
  };
  const [response, expected] = [listing(7, 1), listing(1)];
  const moved = t.mock.method(Uint8Array.prototype, "copyWithin").mock;
  const left = await new Namespace(Uint8Array.of(7)).leave(api.TxnResponse, response);
  assert.ok(moved.calls.every(({ arguments: [, start, end] }) => end! - start < 2000));
  moved.restore();
  const again = encodeMessage(api.TxnResponse, decodeMessage(api.TxnResponse, left));
  assert.equal(Buffer.compare(again, expected), 0);
});
