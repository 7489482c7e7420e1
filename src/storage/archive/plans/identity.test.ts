import assert from "node:assert/strict";
import { test } from "node:test";
import { type Identity, type KnownOwner, matchOwner, type Newcomer } from "./identity.ts";

const [server, oldest] = [
  { member: "m", directory: "a" },
  { revision: 2, timeMs: 10 },
];
const OWNER: KnownOwner = {
  id: "a",
  lastRevision: 3,
  lastMs: 20,
  identity: { server, oldest, changes: { "2.0": "x", "3.0": "y" } },
};
const ELSEWHERE = { server: { member: "m", directory: "b" } };
const [EQUAL, DIFFERENT] = [{ "2.0": "x" }, { "3.0": "z" }];
const BUMPED = { revision: 1e9 };

function newcomer(identity: Partial<Identity>, changes: Partial<Newcomer> = {}): Newcomer {
  const position = { index: 50, revision: 9, timeMs: 30, isRestoredHere: false };
  return { ...position, identity: { changes: {}, ...identity }, ...changes };
}

for (const [what, one] of Object.entries({
  "a cluster whose whole history is compacted": newcomer({}),
  "an older copy of the directory": newcomer({ server, changes: DIFFERENT }),
  "a member that has replaced the only one": newcomer({ server: { member: "n", directory: "b" } }),
  "a restore without a bump, seen late": newcomer({ ...ELSEWHERE, oldest, changes: EQUAL }),
  "a restore with a bump": newcomer(ELSEWHERE, BUMPED),
  "a restore that uses a revision again": newcomer({ changes: { ...EQUAL, ...DIFFERENT } }, BUMPED),
  "a recorded restore": newcomer({ changes: DIFFERENT }, { ...BUMPED, isRestoredHere: true }),
})) {
  test(`${what} keeps the owner`, () => assert.equal(matchOwner(one, [OWNER]), "a"));
}

for (const [what, one] of Object.entries({
  "a server that got the same writes": newcomer({ ...ELSEWHERE, changes: EQUAL }),
  "an etcd with one other change": newcomer({ changes: { ...EQUAL, ...DIFFERENT } }),
  "a restore of other data": newcomer({ changes: DIFFERENT }, BUMPED),
})) {
  test(`${what} is a new owner`, () => assert.equal(matchOwner(one, [OWNER]), undefined));
}

test("a restored cluster joins the owner that fits best, and none if two fit alike", () => {
  const other = { ...OWNER, id: "b", identity: { changes: {} } };
  assert.equal(matchOwner(newcomer({ changes: EQUAL }, BUMPED), [other, OWNER]), "a");
  assert.equal(matchOwner(newcomer({}, BUMPED), [{ ...other, lastRevision: 1 }, OWNER]), "a");
  assert.equal(matchOwner(newcomer({}, BUMPED), [other, OWNER]), undefined);
});
