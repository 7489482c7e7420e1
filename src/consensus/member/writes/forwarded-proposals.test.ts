import assert from "node:assert/strict";
import { test } from "node:test";
import { Arena, EMPTY_BYTES } from "../../../common/base/index.ts";
import {
  ENTRY_TYPE,
  encodeInternalRequest,
  entryTimeMs,
  type Message,
  REQUEST,
  withStamp,
} from "../../../wire/proto/index.ts";
import type { RawNode } from "../../raft/index.ts";
import { ForwardedProposals } from "./forwarded-proposals.ts";

const LEADER_MS = 2000;
const arena = new Arena();

/** As etcd proposes it, without a time. */
const request = (field: number, user: string): Uint8Array =>
  encodeInternalRequest(
    arena,
    field,
    EMPTY_BYTES,
    { member: 1, sequence: 1 },
    { user, authRevision: 0 },
  );

/** The data that a leader gives to raft. */
function proposed(data: Uint8Array): Uint8Array {
  const stepped: Message[] = [];
  const node = {
    status: () => ({ softState: { role: "leader" } }),
    step: (m: Message) => void stepped.push(m),
  } as unknown as RawNode;
  const options = { node, time: { now: () => 0 }, wallMs: () => LEADER_MS, electionMs: 1000 };
  const entries = [{ type: ENTRY_TYPE.normal, term: 0, index: 0, data }];
  new ForwardedProposals(options).propose({ entries } as unknown as Message);
  return stepped[0]!.entries[0]!.data;
}

test("a revoke from etcd that may be the end of a lease gets no time, and so no author", () => {
  const { put, leaseRevoke } = REQUEST;
  for (const user of ["root", ""]) {
    assert.equal(entryTimeMs(proposed(request(leaseRevoke, user))), 0);
    assert.equal(entryTimeMs(proposed(request(put, user))), LEADER_MS);
    const fromQuord = withStamp(arena, request(leaseRevoke, user), 1000);
    assert.equal(entryTimeMs(proposed(fromQuord)), LEADER_MS);
  }
  assert.equal(entryTimeMs(proposed(request(leaseRevoke, "ann"))), LEADER_MS);
});

test("data without a header gets no stamp", () => {
  const v2 = Uint8Array.of(0x12, 3, 80, 85, 84);
  for (const data of [EMPTY_BYTES, Uint8Array.of(255), v2]) assert.equal(proposed(data), data);
});
