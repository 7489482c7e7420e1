import assert from "node:assert/strict";
import { test } from "node:test";
import { api, encodeMessage } from "../../wire/proto/index.ts";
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
