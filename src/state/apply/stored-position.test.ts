import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesToHex, bytesToText, textToBytes } from "../../common/base/index.ts";
import type { Db } from "../../storage/bolt/index.ts";
import { confStateOf } from "../cluster/index.ts";
import { member, newDb } from "../cluster/testkit.ts";
import { storedIndexOf, StoredPosition } from "./stored-position.ts";

function positionIn(db: Db): StoredPosition {
  const position = new StoredPosition(db.bucket("meta"));
  position.restore();
  return position;
}

const stored = (db: Db, key: string): Uint8Array | undefined =>
  db.bucket("meta").get(textToBytes(key));

test("the position is stored with 64 bits, and only when its index grows", () => {
  const db = newDb();
  const position = positionIn(db);
  assert.deepEqual([storedIndexOf(db), position.index, position.term], [0, 0, 0]);
  const index = 2 ** 33 + 5;
  position.store({ index, term: 3 });
  position.store({ index, term: 4 });
  position.store({ index: 1, term: 1 });
  assert.equal(bytesToHex(stored(db, "consistent_index")!), "0000000200000005");
  assert.equal(storedIndexOf(db), index);
  for (const one of [position, positionIn(db)]) assert.deepEqual([one.index, one.term], [index, 3]);
});

test("a correction stores the voters, and its term if it is at the last entry", () => {
  for (const [index, term] of [
    [4, 0],
    [5, 2],
  ] as const) {
    const db = newDb();
    const position = positionIn(db);
    position.store({ index: 5, term: 0 });
    assert.equal(stored(db, "term"), undefined);
    position.correct({
      roster: { members: [member(1n), member(2n)], removedIds: [] },
      index,
      term: 2,
    });
    position.store({ index: 0, term: 0 });
    assert.deepEqual(
      [position.membersIndex, position.term, positionIn(db).term],
      [index, term, term],
    );
    assert.equal(bytesToText(stored(db, "confState")!), '{"voters":[1,2],"auto_leave":false}');
  }
});

test("a snapshot's position replaces the own one, and a configuration that was not stored", () => {
  const [db, position] = [newDb(), positionIn(newDb())];
  positionIn(db).store({ index: 5, term: 2 });
  position.confState = confStateOf([member(1n)]);
  position.replaceWith(positionIn(db));
  assert.deepEqual([position.index, position.term, position.membersIndex], [5, 2, 5]);
  position.store({ index: 6, term: 2 });
  assert.deepEqual([storedIndexOf(db), stored(db, "confState")], [6, undefined]);
});
