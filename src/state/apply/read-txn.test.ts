import assert from "node:assert/strict";
import { test } from "node:test";
import { EMPTY_BYTES, textToBytes } from "../../common/base/index.ts";
import { toEnd, withSliceOf } from "../../common/base/testkit.ts";
import {
  api,
  decodeMessage,
  decodeTxnRequest,
  encodeMessage,
  type Init,
  Reader,
} from "../../wire/proto/index.ts";
import { Bench } from "./testkit.ts";
import { Transaction } from "./txn.ts";
import { TxnReply } from "./txn-reply.ts";

/** Reads a key three times, each in a slice. Undefined if the txn has to run again. */
function readBeside(
  between: (bench: Bench) => void,
  compare: Init<api.Compare>[] = [],
): api.TxnResponse | undefined {
  const bench = new Bench();
  bench.put("a");
  const range = { requestRange: { key: textToBytes("a") } };
  const bytes = encodeMessage(api.TxnRequest, { compare, success: [range, range, range] });
  return withSliceOf(1, () => {
    const transaction = new Transaction(bench.state.store, bench.state.lessor);
    const request = toEnd(decodeTxnRequest(new Reader(bytes)));
    const reply = new TxnReply(0);
    const refusal = toEnd(transaction.read(request, 2, reply), () => between(bench));
    if (refusal === "again") return undefined;
    return decodeMessage(api.TxnResponse, reply.finish(EMPTY_BYTES)!.message!);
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

const UNCHANGED = { key: textToBytes("a"), rangeEnd: textToBytes("b"), version: 1 };

test("writes between its compares neither show in a txn that only reads nor restart it", () => {
  const response = readBeside((bench) => bench.put("a"), [UNCHANGED, UNCHANGED, UNCHANGED]);
  assert.equal(response?.succeeded, true);
  assert.equal(response.responses[0]?.responseRange?.kvs[0]?.version, 1);
});

test("a compaction between its compares restarts a txn that only reads", () => {
  const compact = (bench: Bench) => [bench.put("a"), bench.compact(3)];
  assert.equal(readBeside(compact, [UNCHANGED, { ...UNCHANGED, version: 7 }]), undefined);
});
