import assert from "node:assert/strict";
import { test } from "node:test";
import { answersOf, empty, listOf, serving } from "./testkit.ts";
import { waits } from "./waits.ts";

test("a wait says what each listed process has answered", () => {
  const answers = answersOf(
    serving("a", "a"),
    empty("b", "b"),
    serving("c", "c", { state: "removed" }),
  );
  assert.equal(
    waits.noQuorum(listOf("abcd"), answers).text,
    "the cluster has no leader with a quorum: a has data of cluster c1; b is empty; " +
      "c was removed from cluster c1; d does not answer (it was not asked yet)",
  );
});
