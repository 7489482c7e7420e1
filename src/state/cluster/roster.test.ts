import assert from "node:assert/strict";
import { test } from "node:test";
import { textToBytes } from "../../common/base/index.ts";
import { v2StoreJson } from "../../storage/wal/index.ts";
import { confStateOf } from "./member.ts";
import { faultsOf, rosterAt } from "./roster.ts";
import { member } from "./testkit.ts";
import { readV2Dump } from "./v2-dump.ts";

test("raft decides about members and roles, and the dump before the page file about the rest", () => {
  const expected = [member(1n, { name: "a" }), member(2n, { name: "b", isLearner: true })];
  const dump = {
    members: [member(1n, { isLearner: true }), member(2n, { name: "b", peerUrls: [] })],
    removedIds: [1n, 8n],
  };
  const stored = {
    members: [member(1n, { name: "a", peerUrls: ["old"] }), member(2n), member(3n)],
    removedIds: [9n],
  };
  assert.deepEqual(rosterAt(confStateOf(expected), { dump, stored }), {
    members: expected,
    removedIds: [8n],
  });
});

test("a dump is read as it was written, and tells whether quord wrote it", () => {
  const members = [member(26n, { name: "a", clientUrls: ["http://c"], isLearner: true })];
  const dump = readV2Dump(v2StoreJson(members, "3.5.0", [27n]));
  assert.deepEqual(dump, { members, removedIds: [27n], keys: [], isOwn: true });
  assert.equal(readV2Dump(textToBytes('{"Root":{}}')).isOwn, false);
  assert.throws(() => readV2Dump(textToBytes("{}")), /not a v2 store/);
});

test("a stored member is faulty by its role or its URLs, but not by its name", () => {
  const roster = { members: [member(1n)], removedIds: [] };
  for (const [stored, faults] of [
    [{ name: "a" }, []],
    [{ isLearner: true }, ["member 1 is a voter, but a learner in the database file"]],
    [{ peerUrls: ["u"] }, ["member 1 is at http://m1:2380, but at u in the database file"]],
  ] as const)
    assert.deepEqual(faultsOf({ ...roster, members: [member(1n, stored)] }, roster), faults);
});
