import assert from "node:assert/strict";
import { test } from "node:test";
import { api, encodeMessage, type Init, Reader } from "../../../wire/proto/index.ts";
import { countsOf, foundByTxn, traceOf } from "./slow-requests.ts";

const key = Uint8Array.of(0x6b);
const header = { revision: 7 };
const pairs = (length: number, value = key) => Array.from({ length }, () => ({ key, value }));

const outcome = (request: Init<api.InternalRaftRequest>, message: Uint8Array) => ({
  data: encodeMessage(api.InternalRaftRequest, request),
  applied: { error: undefined, message },
});

function txnReply(...ranges: Init<api.KeyValue>[][]): Uint8Array {
  const responses = ranges.map((kvs) => ({ responseRange: { header, kvs, count: kvs.length } }));
  return encodeMessage(api.TxnResponse, { header, succeeded: true, responses });
}

test("the lines about a slow request decode no pair of its reply", (t) => {
  const range = { requestRange: { key } };
  const txn = outcome({ txn: { success: [range, range] } }, txnReply(pairs(1000), []));
  const deleted = { header, deleted: 1000, prevKvs: pairs(1000) };
  const remove = outcome({ deleteRange: { key } }, encodeMessage(api.DeleteRangeResponse, deleted));
  const views = t.mock.method(Reader.prototype, "view");
  assert.equal(countsOf(txn).request.count, 2);
  assert.deepEqual(traceOf(txn, 1)?.details, {
    read_only: false,
    response_revision: 7,
    number_of_response: 2,
  });
  const { message } = txn.applied;
  assert.equal(
    foundByTxn(message),
    `responses:<range_response_count:1000 range_response_count:0> size:${message.length}`,
  );
  assert.equal(countsOf(remove).response.count, 1000);
  assert.ok(views.mock.callCount() < 100, `${views.mock.callCount()} fields were decoded`);
});

test("the pairs of a very long reply are not counted", () => {
  const message = txnReply(pairs(20, new Uint8Array(1024 * 1024)));
  assert.equal(foundByTxn(message), `size:${message.length}`);
});
