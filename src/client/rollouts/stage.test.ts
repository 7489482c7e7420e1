import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { textToBytes } from "../../common/base/index.ts";
import {
  assignmentOf,
  decodeStage,
  encodeStage,
  fileKeyOf,
  recordKeyOf,
  type Stage,
  stagedKeyOf,
} from "./stage.ts";

const STAGE: Stage = {
  id: "s1",
  base: 45,
  sha256: "ab",
  openedAt: 1000,
  batches: [["web1"], ["web2", "web3"]],
  returned: ["web4"],
  skipped: ["web5"],
  pace: { batch: "25%", holdMs: 10_000, waitMs: 180_000 },
  failure: "web4: check",
  owner: "o1",
};
const RECORD =
  '{"Version":1,"Id":"s1","Base":45,"Sha256":"ab","Opened":"1970-01-01T00:00:01.000Z",' +
  '"Batches":[["web1"],["web2","web3"]],"Returned":["web4"],"Skipped":["web5"],' +
  '"Pace":{"Batch":"25%","HoldMs":10000,"WaitMs":180000},"Failure":"web4: check","Owner":"o1"}';

test("a record of version 1 has these bytes, and may have more fields", () => {
  assert.deepEqual(encodeStage(STAGE), textToBytes(RECORD));
  assert.deepEqual(decodeStage(textToBytes(RECORD)), STAGE);
  assert.deepEqual(decodeStage(textToBytes(RECORD.replace("{", '{"Later":1,'))), STAGE);
});

test("a record of another version, or with a wrong field, is none", () => {
  const edits = [
    ['"Version":1', '"Version":2'],
    ['"Base":45', '"Base":0'],
    ["180000", "1e999"],
    ['["web1"]', '"web1"'],
    ["1970-01-01", "soon"],
  ] as const;
  for (const [from, to] of edits)
    assert.equal(decodeStage(textToBytes(RECORD.replace(from, to))), undefined, to);
});

test("any value is no record, or one that can be written back", () => {
  const fields = JSON.parse(RECORD);
  const damaged = fc
    .tuple(fc.constantFrom(...Object.keys(fields)), fc.jsonValue())
    .map(([name, value]) => JSON.stringify({ ...fields, [name]: value }));
  const values = fc.oneof(fc.uint8Array(), fc.json().map(textToBytes), damaged.map(textToBytes));
  const claim = fc.property(values, (value) => {
    const stage = decodeStage(value);
    if (stage !== undefined) assert.deepEqual(decodeStage(encodeStage(stage)), stage);
  });
  fc.assert(claim, { numRuns: 3000 });
});

test("a machine uses the staged file exactly if it is named and the key has the base revision", () => {
  const kinds = (revision: number) =>
    ["web1", "web3", "web4", "web5", "web"].map((it) => assignmentOf(STAGE, revision, it)?.kind);
  assert.deepEqual(kinds(45), ["staged", "staged", "returned", undefined, undefined]);
  for (const revision of [0, 44, 46]) assert.ok(kinds(revision).every((it) => it === undefined));
  assert.equal(assignmentOf(undefined, 0, "web1"), undefined);
});

test("the name of a record tells its key, whatever that key ends in", () => {
  for (const key of ["a", "/a/", "a/file", "a/stage"]) {
    assert.equal(stagedKeyOf(recordKeyOf(key)), key);
    assert.equal(stagedKeyOf(fileKeyOf(key)), undefined);
  }
  assert.equal(stagedKeyOf("rollout-stages/stage"), undefined);
});
