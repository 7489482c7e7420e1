import assert from "node:assert/strict";
import { test } from "node:test";
import { Arena } from "../../../../src/common/base/index.ts";
import type { Member } from "../../../../src/consensus/member/index.ts";
import {
  api,
  encodeInternalRequest,
  encodeMessage,
  ENTRY_TYPE,
  type Entry,
  REQUEST,
} from "../../../../src/wire/proto/index.ts";
import { Agreement } from "./agreement.ts";

const put = encodeMessage(api.PutRequest, { key: Uint8Array.of(1) });
const data = encodeInternalRequest(new Arena(), REQUEST.put, put, { member: 1, sequence: 1 });
const ENTRY: Entry = { index: 1, term: 1, type: ENTRY_TYPE.normal, data };

test("a revision is made at the earliest present of the machines that apply it", () => {
  const agreement = new Agreement({ founders: 1, say: () => {} });
  // These members have no raft, and the index that they have stored spares them the comparison.
  agreement.quorums.observe = () => {};
  const madeAt = (present: number): number | undefined => {
    const state = { storedIndex: 1, apply: (_entry: Entry) => {}, applyConfChange: () => {} };
    agreement.observe({ name: "m1", clock: { present } }, { state } as unknown as Member);
    state.apply(ENTRY);
    return agreement.watched.messages[0]?.at;
  };
  assert.deepEqual([105, 101, 110].map(madeAt), [105, 101, 101]);
});
