import assert from "node:assert/strict";
import { test } from "node:test";
import { textToBytes } from "../base/index.ts";
import { toEnd, withSliceOf } from "../base/testing.ts";
import {
  api,
  decodeMessage,
  decodeTxnRequest,
  encodeMessage,
  Reader,
  Writer,
} from "../proto/index.ts";
import { Bench } from "./testing.ts";
import { Transaction } from "./txn.ts";

/** Reads a key three times, each in a slice. Undefined if the txn has to run again. */
function readBeside(between: (bench: Bench) => void): api.TxnResponse | undefined {
  const bench = new Bench();
  bench.put("a");
  const range = { requestRange: { key: textToBytes("a") } };
  const bytes = encodeMessage(api.TxnRequest, { success: [range, range, range] });
  return withSliceOf(1, () => {
    const transaction = new Transaction(bench.state.store, bench.state.lessor);
    const plan = toEnd(transaction.plan(toEnd(decodeTxnRequest(new Reader(bytes)))));
    const w = new Writer();
    const isDone = toEnd(transaction.executeReads(plan, w), () => between(bench));
    return isDone ? decodeMessage(api.TxnResponse, w.view()) : undefined;
  });
}

test("the ranges of a txn that only reads see one revision while writes go on", () => {
  const puts: string[] = [];
  const { responses } = readBeside((bench) => puts.push(bench.put("a")))!;
  assert.deepEqual(puts, ["done", "done"]);
  assert.equal(responses.length, 3);
  for (const { responseRange } of responses) {
    assert.deepEqual([responseRange?.header?.revision, responseRange?.kvs[0]?.modRevision], [2, 2]);
  }
});

test("a txn that only reads has to run again when its revision is compacted", () => {
  const response = readBeside((bench) => {
    bench.put("a");
    bench.compact(3);
  });
  assert.equal(response, undefined);
});
