import assert from "node:assert/strict";
import { test } from "node:test";
import { ENTRY_TYPE } from "../../wire/proto/index.ts";
import { commitsPreviousChange } from "./changes.ts";

test("a leader's change proves that the one before is committed, and a founder's does not", () => {
  assert.equal(commitsPreviousChange({ type: ENTRY_TYPE.confChange, term: 2 }), true);
  assert.equal(commitsPreviousChange({ type: ENTRY_TYPE.confChangeV2, term: 2 }), true);
  assert.equal(commitsPreviousChange({ type: ENTRY_TYPE.confChange, term: 1 }), false);
  assert.equal(commitsPreviousChange({ type: ENTRY_TYPE.normal, term: 2 }), false);
});
