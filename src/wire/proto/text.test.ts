import assert from "node:assert/strict";
import { test } from "node:test";
import { textToBytes } from "../../common/base/index.ts";
import { api, encodeMessage, entryText, type Init, messageText } from "./index.ts";

const [a, b, q] = ["a", "b", "q"].map(textToBytes);
const header = { ID: 7_587_899_662_047_811_076n };

// The texts are etcd 3.7.3's, which has one or two spaces between fields.
const ENTRIES: readonly (readonly [Init<api.InternalRaftRequest>, string])[] = [
  [
    { header, put: { key: a, value: a, lease: 4660n, prevKv: true } },
    'header:<ID:7587899662047811076> put:<key:"a" value_size:1 lease:4660 prev_kv:true >',
  ],
  [
    {
      header,
      txn: {
        compare: [
          { target: api.COMPARE_TARGET.VALUE, key: a, value: a },
          { result: api.COMPARE_RESULT.GREATER, target: 2, key: a, modRevision: 1 },
        ],
        success: [
          { requestPut: { key: a, value: a } },
          { requestRange: { key: a } },
          { requestDeleteRange: { key: q } },
        ],
        failure: [{ requestTxn: { success: [{ requestPut: { key: b } }] } }],
      },
    },
    "header:<ID:7587899662047811076> txn:<" +
      'compare:<target:VALUE key:"a" value_size:1  ' +
      'result:GREATER target:MOD key:"a" mod_revision:1> ' +
      'success:<request_put:<key:"a" value_size:1 > request_range:{key:"a"} ' +
      'request_delete_range:{key:"q"}> ' +
      'failure:<request_txn:<compare:<> success:<request_put:<key:"b" >> failure:<>>>>',
  ],
  [
    { header, leaseGrant: { TTL: 100, ID: 0x694da28a4baa960dn } },
    "header:<ID:7587899662047811076> lease_grant:<ttl:100-second id:694da28a4baa960d>",
  ],
  [
    { header, deleteRange: { key: a, rangeEnd: b, prevKv: true } },
    'header:{ID:7587899662047811076} delete_range:{key:"a" range_end:"b" prev_kv:true}',
  ],
  [
    { header, compaction: { revision: 3 } },
    "header:{ID:7587899662047811076} compaction:{revision:3}",
  ],
  [
    { header, authUserAdd: { name: "u", password: "secret" } },
    "header:<ID:7587899662047811076> auth_user_add:<name:u>",
  ],
];

test("an entry is reported in etcd's words: of values the size, of users the name", () => {
  for (const [entry, text] of ENTRIES) {
    assert.equal(entryText(encodeMessage(api.InternalRaftRequest, entry)), text);
  }
});

test("a message is printed with its enums by name and without zeros", () => {
  const request = { sortOrder: api.SORT_ORDER.DESCEND, limit: 5, key: Uint8Array.of(0x61, 0xff) };
  const { RangeRequest } = api;
  assert.equal(
    messageText(RangeRequest, request as api.RangeRequest),
    String.raw`key:"a\xff" limit:5 sort_order:DESCEND`,
  );
});

test("long keys are cut, and of a request with very many fields the size is reported", () => {
  const key = new Uint8Array(100_000).fill(0x6b);
  const long = encodeMessage(api.InternalRaftRequest, { header: { ID: 1n }, put: { key } });
  assert.match(entryText(long), /put:<key:"k{512}"\.\.\. >$/);
  const success = Array.from({ length: 2000 }, () => ({ requestTxn: {} }));
  const many = encodeMessage(api.InternalRaftRequest, { header: { ID: 1n }, txn: { success } });
  assert.equal(entryText(many), `size:${many.length}`);
});

test("of a request that is nested too deep to spell, the size is reported", () => {
  let txn: Init<api.TxnRequest> = {};
  for (let i = 0; i < 600; i++) txn = { success: [{ requestTxn: txn }] };
  const deep = encodeMessage(api.InternalRaftRequest, { header, txn });
  assert.equal(entryText(deep), `size:${deep.length}`);
});
