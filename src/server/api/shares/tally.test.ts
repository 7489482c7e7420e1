import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../common/base/index.ts";
import { Tally } from "./tally.ts";

test("the largest holder is found while amounts grow and shrink", () => {
  const random = new Prng(1);
  const tally = new Tally<number>();
  const amounts = [0, 0, 0, 0, 0];
  for (let i = 0; i < 2000; i++) {
    const [key, amount] = [random.below(5), 1 + random.below(100)];
    tally.add(key, amount - amounts[key]!);
    amounts[key] = amount;
    const most = Math.max(...amounts);
    assert.ok(amounts[tally.largest()!]! >= (7 / 8) * most);
    assert.ok(tally.isAmongLargest(amounts.indexOf(most)));
    assert.ok(amount >= (7 / 8) * most || !tally.isAmongLargest(key));
  }
  for (let i = 0; i < 7; i++) tally.halve();
  assert.deepEqual([tally.total, tally.use().amounts.size, tally.largest()], [0, 0, undefined]);
});
