import assert from "node:assert/strict";
import { test } from "node:test";
import { subsetsOf } from "../search.ts";
import { type Copies, isEachChoiceIn } from "./copies.ts";

test("copies are covered exactly if each choice of them lies within one other set", () => {
  const unionOf = (bits: Copies[]): Copies => bits.reduce((all, bit) => all | bit, 0n);
  const sets = subsetsOf([1n, 2n, 4n]);
  for (const own of sets) {
    for (const count of [0, 1, 2, 3]) {
      const choices = subsetsOf(own).filter(({ length }) => length <= count);
      for (const others of subsetsOf(sets)) {
        const isInOne = (choice: Copies[]): boolean =>
          others.some((other) => choice.every((bit) => other.includes(bit)));
        const isCovered = isEachChoiceIn(others.map(unionOf), unionOf(own), count);
        assert.equal(isCovered, choices.every(isInOne));
      }
    }
  }
});
