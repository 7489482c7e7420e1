import assert from "node:assert/strict";
import { test } from "node:test";
import { kv } from "../client/index.ts";
import { api, encodeMessage } from "../proto/index.ts";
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
