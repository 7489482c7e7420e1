import assert from "node:assert/strict";
import { test } from "node:test";
import { countConflicts, MISSING, NO_EDITS, reconciled, type Version, withEdit } from "./edits.ts";

const at = (revision: number, text: string | undefined): Version =>
  text === undefined ? MISSING : { revision, value: Buffer.from(text) };

test("another's write is a conflict unless it has stored the old value or the new one", () => {
  const table = [
    ["old", "mine", "theirs", "conflict"],
    ["old", "mine", undefined, "conflict"],
    ["old", undefined, "theirs", "conflict"],
    [undefined, "mine", "", "conflict"],
    ["", "mine", undefined, "conflict"],
    ["old", "mine", "old", "retry"],
    ["old", undefined, "old", "retry"],
    ["old", "mine", "mine", "done"],
    ["old", undefined, undefined, "done"],
    [undefined, "", "", "done"],
  ] as const;
  for (const [base, mine, theirs, outcome] of table) {
    const edit = { key: Buffer.from("k"), base: at(5, base), value: at(0, mine).value };
    const edits = withEdit(withEdit(NO_EDITS, edit), reconciled(edit, at(9, theirs)));
    const expected = { conflict: [1, edit.base.revision], retry: [0, 9], done: [0, undefined] };
    const found = [countConflicts(edits), edits.get("k")?.base.revision];
    assert.deepEqual(found, expected[outcome], `${base}, ${mine}, ${theirs}`);
  }
});
