import assert from "node:assert/strict";
import { test } from "node:test";
import {
  directoriesFromText,
  directoriesToText,
  findTakenTwice,
  type Witness,
  withServed,
} from "./directories.ts";

/** `A` stands for sixteen times `a`, and `?` for an unknown directory. */
function witness(id: bigint, short: string): Witness {
  const text = short
    .replaceAll("?", "unknown")
    .replace(/[A-F]/g, (c) => c.toLowerCase().repeat(16));
  return { id, ...directoriesFromText(`1 ${text}`)! };
}

const MEETINGS: readonly (readonly [string, string, string, bigint | undefined])[] = [
  ["founders that have not served", "A", "B", undefined],
  ["a founder that starts late", "A 1=A 3=C", "B", undefined],
  ["members that know each other", "A 1=A 2=B", "B 1=A 2=B", undefined],
  ["a member that crashed before it noted that it serves", "A 1=A 2=B", "B", undefined],
  ["a member that has lost the file", "A 1=A 2=B", "? 2=?", undefined],
  ["a third member that has lost the file", "A 1=A 3=C", "B 2=B 3=?", undefined],
  ["an empty directory", "A 1=A 2=B", "D", 2n],
  ["an empty directory in place of an old one", "? 1=? 2=?", "D", 2n],
  ["a second founding", "A 1=A 2=B 3=C", "D 2=D 3=E", 2n],
  ["a second founding with a member that the first never saw", "A 1=A 3=C", "B 2=B 3=E", 3n],
];

for (const [what, first, second, expected] of MEETINGS) {
  test(`both sides ${expected === undefined ? "admit" : "refuse"} ${what}`, () => {
    const [a, b] = [witness(1n, first), witness(2n, second)];
    assert.deepEqual([findTakenTwice(a, b), findTakenTwice(b, a)], [expected, expected]);
  });
}

test("the first directory of a member stays, and at the bound the oldest other member goes", () => {
  let known = witness(1n, "A 1=A 2=B");
  assert.equal(withServed(known, 2n, "unknown"), known);
  for (let id = 3n; id <= 65n; id++) known = withServed(known, id, "unknown");
  assert.deepEqual(
    [known.served.size, known.served.has(1n), known.served.has(2n)],
    [64, true, false],
  );
  assert.deepEqual({ id: 1n, ...directoriesFromText(directoriesToText(known)) }, known);
});

test("the text of version 1 is read, and other texts say nothing", () => {
  const served = new Map([[0xffffffffffffffffn, "0123456789abcdef"]]);
  const text = "1 unknown ffffffffffffffff=0123456789abcdef\n";
  assert.deepEqual(directoriesFromText(text), { own: "unknown", served });
  const long = `1 unknown${" 1=unknown".repeat(65)}`;
  for (const bad of ["", "1", "2 unknown", "1 abc", "1 unknown 1", "1 unknown x=unknown", long]) {
    assert.equal(directoriesFromText(bad), undefined, bad);
  }
});
