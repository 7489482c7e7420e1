import assert from "node:assert/strict";
import { test } from "node:test";
import { assertShown } from "./output.ts";

test("ids, numbers, times, sizes, members and white space may differ from the page", () => {
  for (const [printed, shown] of [
    ["cluster cf37cb9a5727cf7 begins", "cluster 2b53ab12070ea772 begins"],
    ["code 12345678", "code ef4f64f5"],
    ["up to 2027-01-05 09:25:46.913, revision 4", "up to 2026-03-01 10:05:00.000, revision 1041"],
    ["Revision 3000385103: 0 added", "Revision 14: 0 added"],
    ["takes 1.2 MB, took 1.5s", "takes 16 kB, took 62.6ms"],
    ["m3.example:2379  ok\r\n", "m1.example:2379 ok"],
    ["", ""],
  ] as const)
    assertShown(printed, shown);
});

test("three dots stand for any text", () => {
  assertShown("a note\non two lines\nhealthy", "...\nhealthy");
  assertShown("healthy", "...\nhealthy");
  assertShown("first (second) third", "first ... third");
});

test("other words, counts of members and ports must be those of the page", () => {
  for (const [printed, shown] of [
    ["colour: green", "colour: blue"],
    ["Members that answer: 2 of 3.", "Members that answer: 3 of 3."],
    ["0 added, 900 deleted", "1 added, 0 deleted"],
    ["m1.example:2380", "m1.example:2379"],
    ["Warning: lost\nOK", "OK"],
    ["healthy\nbut slow", "...\nhealthy"],
    ["second first", "first ... second"],
    ["OK", ""],
    ["", "OK"],
  ] as const)
    assert.throws(() => assertShown(printed, shown), /the page shows/, printed);
});
