import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { textToBytes } from "../../common/base/index.ts";
import {
  decodeStage,
  encodeStage,
  recordKeyOf,
  recordSelections,
  type Stage,
  stageNameOf,
} from "./stage.ts";

const STAGE: Stage = {
  name: "shop/",
  id: "s1",
  changes: [
    { key: "shop/a", base: 0, isDelete: false },
    { key: "shop/b", base: 45, isDelete: true },
  ],
  valuesRevision: 50,
  note: "4f2a",
  openedAt: 1000,
  batches: [["web1"], ["web2", "web3"]],
  returned: ["web4"],
  skipped: ["web5"],
  pace: { batch: "25%", holdMs: 10_000, waitMs: 180_000 },
  ask: "a1",
  failure: "web4: check",
  owner: "o1",
};
const MACHINES =
  '"Opened":"1970-01-01T00:00:01.000Z","Batches":[["web1"],["web2","web3"]],"Returned":["web4"],' +
  '"Skipped":["web5"],"Pace":{"Batch":"25%","HoldMs":10000,"WaitMs":180000}';
const RECORD =
  '{"Version":2,"Id":"s1","Name":"shop/","Changes":[{"Key":"shop/a","Base":0},' +
  `{"Key":"shop/b","Base":45,"Delete":true}],"Values":50,${MACHINES},` +
  '"Note":"4f2a","Ask":"a1","Failure":"web4: check","Owner":"o1"}';

const decode = (value: Uint8Array | string, name = "shop/") =>
  decodeStage(name, { value: Buffer.from(value), modRevision: 60 });

test("a record of version 2 has these bytes, and may have more fields", () => {
  assert.deepEqual(encodeStage(STAGE), textToBytes(RECORD));
  assert.deepEqual(decode(RECORD), STAGE);
  assert.deepEqual(decode(RECORD.replace("{", '{"Later":1,')), STAGE);
});

test("the values of the first record have the record's own revision", () => {
  assert.equal(decode(encodeStage({ ...STAGE, valuesRevision: 0 }))!.valuesRevision, 60);
});

test("a record of version 1 puts its key, and is written back as it was", () => {
  const record = `{"Version":1,"Id":"s1","Base":45,"Sha256":"ab",${MACHINES},"Owner":"o1"}`;
  const stage = decode(record, "shop/a")!;
  assert.deepEqual(stage.changes, [{ key: "shop/a", base: 45, isDelete: false }]);
  assert.deepEqual(encodeStage(stage), textToBytes(record));
});

test("a record of version 3 says how far its parts have come, and packs its changes", () => {
  const states = [
    { valuesRevision: 0, parts: { kind: "storing" } },
    { valuesRevision: 50, parts: { kind: "stored" } },
    { valuesRevision: 50, parts: { kind: "confirmed", before: 55 } },
  ] as const;
  for (const state of states)
    assert.deepEqual(decode(encodeStage({ ...STAGE, ...state })), { ...STAGE, ...state });
  const changes = Array.from({ length: 20_000 }, (_, at) => ({
    key: `shop/dashboards/team-${at % 97}/board-${at}.json`,
    base: 6_000_000_000_000 + (at % 50),
    isDelete: false,
  }));
  assert.ok(encodeStage({ ...STAGE, ...states[1], changes }).length < 300_000);
});

test("a record of another version or name, or with a wrong field, is none", () => {
  const edits = [
    ['"Version":2', '"Version":3'],
    ['"Version":2', '"Version":4'],
    ['"Name":"shop/"', '"Name":"shop/a"'],
    ['"Key":"shop/a"', '"Key":"secrets/a"'],
    ['"Key":"shop/a"', '"Key":"shop/b"'],
    ['"Base":45', '"Base":-1'],
    ["180000", "1e999"],
    ['["web1"]', '"web1"'],
    ["1970-01-01", "soon"],
  ] as const;
  for (const [from, to] of edits) assert.equal(decode(RECORD.replace(from, to)), undefined, to);
});

test("any value is no record, or one that can be written back", async () => {
  const fields = JSON.parse(RECORD);
  const damaged = fc
    .tuple(fc.constantFrom(...Object.keys(fields)), fc.jsonValue())
    .map(([name, value]) => JSON.stringify({ ...fields, [name]: value }));
  const values = fc.oneof(fc.uint8Array(), fc.json().map(textToBytes), damaged.map(textToBytes));
  const claim = fc.property(values, (value) => {
    const stage = decode(value);
    if (stage !== undefined) assert.deepEqual(decode(encodeStage(stage)), stage);
  });
  await fc.assert(claim, { numRuns: 3000 });
});

test("the key of a record tells its name, whatever that name ends in", () => {
  for (const name of ["a", "/a/", "a/file", "a/stage"]) {
    assert.equal(stageNameOf(recordKeyOf(name)), name);
    assert.equal(stageNameOf(`rollout-stages/${name}/file`), undefined);
  }
  assert.equal(stageNameOf("rollout-stages/stage"), undefined);
});

test("a machine watches the records of its keys, and of the folders around them", () => {
  const followed = [{ prefix: "shop/web/" }, { prefix: "shop/a", isExact: true }];
  assert.deepEqual(recordSelections(followed), [
    { prefix: "rollout-stages/shop//stage", isExact: true },
    { prefix: "rollout-stages/shop/a/stage", isExact: true },
    { prefix: "rollout-stages/shop/web/" },
  ]);
});
