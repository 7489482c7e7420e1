import assert from "node:assert/strict";
import { test } from "node:test";
import { branchesOf, gapsOf, rank, type Report } from "./branches.ts";

const SIGN = `function sign(x) {
  if (x < 0) return -1;
  if (x > 9) panic("too large");
  return 1;
  // A comment is no code.
}`;
const UNUSED = `function unused(x) {
  return x ? 1 : 2;
}`;
const SOURCE = `${SIGN}\n${UNUSED}\n`;

/** The report of a process that has called `sign`, and skipped these parts of it. */
function reportOf(skipped: readonly string[], calls = 1): Report {
  const range = (text: string, count = 0) => {
    const startOffset = SOURCE.indexOf(text);
    return { startOffset, endOffset: startOffset + text.length, count };
  };
  return [
    { functionName: "", ranges: [range(SOURCE, 1)] },
    { functionName: "sign", ranges: [range(SIGN, calls), ...skipped.map((one) => range(one))] },
    { functionName: "unused", ranges: [range(UNUSED)] },
  ];
}

const POSITIVE = reportOf(["return -1;", 'panic("too large");', "\n  // A comment is no code.\n"]);
const NEGATIVE = reportOf([SIGN.slice(SIGN.indexOf("\n  if (x > 9)"), -1)]);

test("a gap is a branch, an assertion or a whole function, and never only a comment", () => {
  assert.deepEqual(gapsOf(SOURCE, [POSITIVE]), [
    { kind: "branch", line: 2, text: "if (x < 0) »return -1;" },
    { kind: "assertion", line: 3, text: 'if (x > 9) »panic("too large");' },
    { kind: "function", line: 7, text: "»function unused(x) { return x ? 1 : 2; }" },
  ]);
});

test("only what no process has run is a gap, although their ranges differ", () => {
  const kinds = gapsOf(SOURCE, [NEGATIVE, POSITIVE]).map(({ kind }) => kind);
  assert.deepEqual(kinds, ["assertion", "function"]);
});

test("a condition and its statement are one gap", () => {
  assert.equal(
    gapsOf(SOURCE, [reportOf(["x < 0", "return -1;"])])[0]!.text,
    "if (»x < 0) return -1;",
  );
});

test("a file whose functions never run is one gap, and a file of types is none", () => {
  const whole = [{ kind: "file", line: 1, text: "" }];
  assert.deepEqual(gapsOf(SOURCE, [reportOf([], 0)]), whole);
  assert.deepEqual(gapsOf(SOURCE, []), whole);
  assert.deepEqual(gapsOf("/** A function takes this. */\ntype Id = bigint;", []), []);
});

test("a process has run a branch that only another's report names", () => {
  const branch = SOURCE.indexOf("return -1;");
  const reached = branchesOf(SOURCE, [POSITIVE, NEGATIVE, []]).map((all) => all.includes(branch));
  assert.deepEqual(reached, [false, true, false]);
});

test("a branch that no other fault reaches counts more than any number of shared ones", () => {
  const sets = { stop: ["a"], kill: ["a", "b"], power: ["a", "b"], cut: ["c"] };
  const names = rank(new Map(Object.entries(sets))).map(({ name }) => name);
  assert.deepEqual(names, ["cut", "kill", "power", "stop"]);
});
