import assert from "node:assert/strict";
import { test } from "node:test";
import type { Report } from "./report.ts";
import { decideSeed } from "./seed.ts";
import { answersOf, damaged, empty, listOf, serving, standby, urlOf } from "./testkit.ts";

function stepOf(name: string, ...reports: Report[]): string {
  const answers = new Map(reports.map((report) => [urlOf(report.name), report]));
  const step = decideSeed({ name, list: listOf("abc"), answers });
  return step.kind === "wait" ? step.wait.reason : step.kind;
}

test("of empty members, only the last one restores", () => {
  const all = [..."abc"].map((name) => empty(name, "abc"));
  assert.deepEqual(
    [..."abcd"].map((name) => stepOf(name, ...all)),
    ["skip", "skip", "restore", "skip"],
  );
});

test("nothing is restored beside a member with data, whether it serves or not", () => {
  for (const report of [serving, standby, damaged])
    assert.equal(stepOf("c", report("a", "abc")), "skip");
});

test("a restore waits for a silent member, and for one with another list", () => {
  assert.equal(stepOf("c", empty("a", "abc")), "founders");
  assert.equal(stepOf("c", empty("a", "abc"), empty("b", "abcd")), "lists-differ");
});

test("a replica neither restores nor delays that, unless it has data", () => {
  const list = listOf("abc", { c: "replica" });
  const step = (name: string, ...more: Report[]): string =>
    decideSeed({ name, list, answers: answersOf(empty("a", "", { list }), ...more) }).kind;
  assert.deepEqual(
    [step("b"), step("c"), step("b", serving("c", "abc"))],
    ["restore", "skip", "skip"],
  );
});
