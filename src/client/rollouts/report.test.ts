import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { textToBytes } from "../../common/base/index.ts";
import { decodeReport, encodeReport, stateOf } from "./report.ts";

test("two states of one history are equal only if they have the same keys and revisions", async () => {
  const change = fc.record({ key: fc.constantFrom("a", "b", "c"), isDelete: fc.boolean() });
  const claim = fc.property(fc.array(fc.array(change, { maxLength: 3 })), (txns) => {
    const keys = new Map<string, { modRevision: number }>();
    const seen = new Map<string, string>();
    for (const [at, txn] of txns.entries()) {
      for (const { key, isDelete } of txn) {
        if (isDelete) keys.delete(key);
        else keys.set(key, { modRevision: at + 1 });
      }
      const state = JSON.stringify(stateOf({ prefix: "p" }, [...keys.values()]));
      const whole = JSON.stringify([...keys].sort());
      assert.equal(seen.get(state) ?? whole, whole);
      seen.set(state, whole);
    }
  });
  await fc.assert(claim, { numRuns: 1000 });
});

test("a report of version 1 has the bytes of the manual", () => {
  const keys = [{ prefix: "a.yaml", isExact: true, revision: 45, count: 1 }, { prefix: "b/" }];
  const files = [{ name: "/etc/a", keys, failure: "check: exit status 1" }];
  const value = textToBytes(
    '{"Version":1,"Files":[{"Name":"/etc/a","Keys":[{"Key":"a.yaml","Revision":45,"Count":1},' +
      '{"Prefix":"b/"}],"Failure":"check: exit status 1"}],"Parts":true}',
  );
  assert.deepEqual(encodeReport(files), value);
  assert.deepEqual(decodeReport(value), [{ ...files[0], knowsParts: true }]);
});

test("a report of another version has failed, and other values are no reports", () => {
  const later = '{"Version":2,"Files":[{"Name":"f","Keys":[{"Key":"a","Revision":1,"Count":1}]}]}';
  assert.equal(decodeReport(textToBytes(later))![0]!.failure, "the report is not of version 1");
  for (const text of ["", "null", "{}", '{"Files":[{"Name":1,"Keys":[]}]}', '{"Files":[null]}'])
    assert.equal(decodeReport(textToBytes(text)), undefined, text);
});

test("a report says whether a file takes stages, which assignment it answers, and since when", () => {
  const file = { name: "f", keys: [{ prefix: "a", isExact: true }], failure: undefined };
  const fieldOfKind = [
    ["staged", "Staged"],
    ["returned", "Returned"],
  ] as const;
  for (const [kind, field] of fieldOfKind) {
    const files = [{ ...file, takesStages: true, assignment: { stage: "s1", kind }, since: 1000 }];
    const value = textToBytes(
      `{"Version":1,"Files":[{"Name":"f","Keys":[{"Key":"a"}],"Stages":true,"StageVersion":2,` +
        `"${field}":"s1","Since":"1970-01-01T00:00:01.000Z"}],"Parts":true}`,
    );
    assert.deepEqual(encodeReport(files), value);
    assert.deepEqual(decodeReport(value), [{ ...files[0], knowsParts: true }]);
  }
});

test("a program that has used the names of those fields for something else still reports", () => {
  const more = '"Stages":3,"Staged":true,"Returned":[],"Since":"lunch"';
  const value = textToBytes(`{"Version":1,"Files":[{"Name":"f","Keys":[],${more}}]}`);
  assert.deepEqual(decodeReport(value), [{ name: "f", keys: [], failure: undefined }]);
});

test("evidence is read back, and only a report that says so knows parts", () => {
  const evidence = { heldMs: 10_000, answer: "a1" };
  const files = [{ name: "f", keys: [], failure: undefined, takesStages: true, evidence }];
  assert.deepEqual(decodeReport(encodeReport(files)), [{ ...files[0], knowsParts: true }]);
  const old = textToBytes('{"Version":1,"Files":[{"Name":"f","Keys":[],"Stages":true}]}');
  assert.equal(decodeReport(old)![0]!.knowsParts, undefined);
});
