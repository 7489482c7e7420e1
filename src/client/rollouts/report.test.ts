import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { textToBytes } from "../../common/base/index.ts";
import { decodeReport, encodeReport, stateOf } from "./report.ts";

test("two states of one history are equal only if they have the same keys and revisions", () => {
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
  fc.assert(claim, { numRuns: 1000 });
});

test("a report of version 1 has the bytes of the manual", () => {
  const keys = [{ prefix: "a.yaml", isExact: true, revision: 45, count: 1 }, { prefix: "b/" }];
  const files = [{ name: "/etc/a", keys, failure: "check: exit status 1" }];
  const value = textToBytes(
    '{"Version":1,"Files":[{"Name":"/etc/a","Keys":[{"Key":"a.yaml","Revision":45,"Count":1},' +
      '{"Prefix":"b/"}],"Failure":"check: exit status 1"}]}',
  );
  assert.deepEqual(encodeReport(files), value);
  assert.deepEqual(decodeReport(value), files);
});

test("a report of another version has failed, and other values are no reports", () => {
  const later = '{"Version":2,"Files":[{"Name":"f","Keys":[{"Key":"a","Revision":1,"Count":1}]}]}';
  assert.equal(decodeReport(textToBytes(later))![0]!.failure, "the report is not of version 1");
  for (const text of ["", "null", "{}", '{"Files":[{"Name":1,"Keys":[]}]}', '{"Files":[null]}'])
    assert.equal(decodeReport(textToBytes(text)), undefined, text);
});
