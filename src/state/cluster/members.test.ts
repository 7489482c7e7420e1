import assert from "node:assert/strict";
import { test } from "node:test";
import { textToBytes } from "../../common/base/index.ts";
import type { Db } from "../../storage/bolt/index.ts";
import { Members } from "./members.ts";
import { member, newDb } from "./testkit.ts";

function membersIn(db: Db): Members {
  const members = new Members({ db });
  members.restore();
  return members;
}

test("an expected member is found and counted once, but is not in the replicated list", () => {
  const members = membersIn(newDb());
  members.add(member(2n));
  members.expect([member(1n), member(2n, { name: "stale" })]);
  members.setAttributes(1n, { name: "early", clientUrls: [] }, { store: true });
  assert.deepEqual([members.size, members.list()], [2, [member(1n), member(2n)]]);
  assert.deepEqual(
    [members.get(1n), members.get(2n), members.known(1n)],
    [member(1n), member(2n), undefined],
  );
});

test("another voter counts whether it is known or expected, and a learner does not", () => {
  for (const [list, hasOther] of [
    [[member(1n)], false],
    [[member(2n)], true],
    [[member(1n), member(2n)], true],
    [[member(1n), member(2n, { isLearner: true })], false],
  ] as const) {
    const [knowing, expecting] = [membersIn(newDb()), membersIn(newDb())];
    for (const one of list) knowing.add(one);
    expecting.expect(list);
    for (const members of [knowing, expecting]) assert.equal(members.hasVoterBesides(1n), hasOther);
  }
});

test("a roster replaces the members and the removed ids, also in the page file", () => {
  const db = newDb();
  const members = membersIn(db);
  members.setRoster({ members: [member(2n), member(3n)], removedIds: [8n, 16n] });
  const roster = { members: [member(1n), member(2n, { name: "b" })], removedIds: [7n, 16n] };
  members.setRoster(roster);
  for (const one of [members, membersIn(db)]) assert.deepEqual(one.roster(), roster);
});

test("a stored member takes its id from its key, and may not name another one", () => {
  const db = newDb();
  const store = (json: string): void =>
    db.bucket("members").put(textToBytes("1a"), textToBytes(json));
  store('{"peerURLs":["http://m26:2380"]}');
  assert.deepEqual(membersIn(db).list(), [member(26n)]);
  store('{"id":27}');
  assert.throws(() => membersIn(db), /member 1b is stored under the id 1a/);
});

test("a page file that names no version is of 3.5 if it stores a term", () => {
  for (const [term, named, expected] of [
    [0, "", ""],
    [2, "", "3.5.0"],
    [2, "3.6.0", "3.6.0"],
  ] as const) {
    const db = newDb();
    db.bucket("meta").put(textToBytes("term"), Uint8Array.of(0, 0, 0, 0, 0, 0, 0, term));
    if (named !== "") membersIn(db).setStorageVersion(named);
    assert.equal(membersIn(db).storageVersion, expected);
  }
});

test("a version that is not stored leaves the storage version alone", () => {
  const members = membersIn(newDb());
  members.setVersion("3.7.0", { store: false });
  assert.equal(members.storageVersion, "");
});

test("after a snapshot and a further change, the members are those that a restart finds", () => {
  const db = newDb();
  const [members, received] = [membersIn(newDb()), membersIn(db)];
  members.add(member(1n));
  members.expect([member(2n)]);
  received.add(member(3n));
  received.remove(1n);
  received.setVersion("3.7.0", { store: true });
  received.setDowngrade({ enabled: true, target: "3.6.0" }, { store: true });
  members.replaceWith(received);
  members.add(member(4n));
  const contentOf = (one: Members): unknown[] => [
    one.list(),
    one.removedIds(),
    one.version,
    one.storageVersion,
    one.downgrade,
  ];
  assert.deepEqual(contentOf(members), contentOf(membersIn(db)));
});
