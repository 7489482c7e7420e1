import assert from "node:assert/strict";
import { test } from "node:test";
import { api, encodeMessage } from "../../wire/proto/index.ts";
import { kv } from "../../client/core/index.ts";
import { effectsOf } from "./effects.ts";

test("a long transaction is not decoded, and a write at any depth is still found", () => {
  const key = Uint8Array.of(1);
  for (const length of [1, 1000]) {
    for (const kind of ["requestRange", "requestPut", "requestDeleteRange"]) {
      const success = Array.from({ length }, () => ({ requestRange: { key } }));
      const failure = [{ requestTxn: { success: [{ [kind]: { key } }] } }];
      const { mayWrite, ranges } = effectsOf(
        kv.txn,
        encodeMessage(api.TxnRequest, { success, failure }),
      );
      assert.equal(mayWrite, kind !== "requestRange");
      assert.equal(ranges?.length, length === 1 ? Number(mayWrite) : undefined);
    }
  }
});
