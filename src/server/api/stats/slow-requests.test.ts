import assert from "node:assert/strict";
import { test } from "node:test";
import { api, decodeMessage, encodeMessage, type Init, Reader } from "../../../wire/proto/index.ts";
import { countsOf, foundByTxn, rangeDetails, type RangeReply, traceOf } from "./slow-requests.ts";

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

test("a slow range shows both how many keys match and how many it returns", () => {
  const encoded = encodeMessage(api.RangeRequest, { key, rangeEnd: Uint8Array.of(0x7a), limit: 2 });
  const range = decodeMessage(api.RangeRequest, encoded);
  const message = encodeMessage(api.RangeResponse, { header, kvs: pairs(2), count: 9 });
  const reply = { result: { kvs: [key, key], count: 9, revision: 7 }, message };
  const { request, response, found, details } = rangeDetails(range, reply as unknown as RangeReply);
  assert.deepEqual([request.count, request.bytes], [0, encoded.length]);
  assert.deepEqual(response, { count: 9, bytes: message.length });
  assert.equal(found, `range_response_count:2 size:${message.length}`);
  assert.deepEqual(details, {
    range_begin: "k",
    range_end: "z",
    response_count: 2,
    response_revision: 7,
  });
  assert.deepEqual(rangeDetails(range, undefined).response, { count: 0, bytes: 0 });
});

test("a slow put shows its key, its size and its revision", () => {
  const put = outcome(
    { put: { key, value: Uint8Array.of(1) } },
    encodeMessage(api.PutResponse, { header }),
  );
  const { request, response } = countsOf(put);
  assert.deepEqual([request.count, request.bytes, response], [1, 6, { count: 0, bytes: 4 }]);
  assert.deepEqual(traceOf(put, 1)?.details, { key: "k", req_size: 6, response_revision: 7 });
});

test("a slow transaction counts only the branch that ran", () => {
  const range = { requestRange: { key } };
  const txn = { success: [range], failure: [range, range] };
  const { request } = countsOf(outcome({ txn }, encodeMessage(api.TxnResponse, { header })));
  assert.deepEqual([request.count, request.bytes], [2, 10]);
});
