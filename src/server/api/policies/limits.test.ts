import assert from "node:assert/strict";
import { test } from "node:test";
import type { Policy } from "../../../wire/policy/index.ts";
import type { Demand } from "./demands.ts";
import { mustWait, needsRoom, violationOf } from "./limits.ts";
import type { Amount } from "./meter.ts";

const policyOf = (limits: Partial<Policy>): Policy =>
  ({ prefix: "a/", mode: "enforce", ...limits }) as Policy;
const demandOf = (figures: Partial<Demand>): Demand => ({
  keys: 0,
  bytes: 0,
  deleted: 0,
  growth: 0,
  keepsValue: false,
  ...figures,
});
const USED: Amount = { keys: 10, bytes: 100 };

const VIOLATIONS: readonly [string, Partial<Policy>, Partial<Demand>, rule?: string][] = [
  ["anything without a limit", {}, { growth: 1e9, bytes: 1e9, deleted: 1e9 }],
  ["the last keys that fit", { maxKeys: 12 }, { growth: 2 }],
  ["one key too many", { maxKeys: 10 }, { growth: 1 }, "maxKeys"],
  ["replacing a key in an overfull prefix", { maxKeys: 5 }, { keys: 1, deleted: 1 }],
  ["the last bytes that fit", { maxBytes: 150 }, { bytes: 50 }],
  ["one byte too many", { maxBytes: 100 }, { bytes: 1 }, "maxBytes"],
  ["a rollback up to twice the bytes", { maxBytes: 100 }, { bytes: 100, isRollback: true }],
  ["a rollback beyond that", { maxBytes: 100 }, { bytes: 101, isRollback: true }, "maxBytes"],
  ["a delete in an overfull prefix", { maxBytes: 50, maxKeys: 5 }, { deleted: 1, growth: -1 }],
  ["the largest allowed delete", { maxDelete: 3 }, { deleted: 3 }],
  ["deleting one key too many", { maxDelete: 3 }, { deleted: 4 }, "maxDelete"],
  ["any delete where none is allowed", { maxDelete: 0 }, { deleted: 1 }, "maxDelete"],
];

for (const [what, limits, figures, rule] of VIOLATIONS) {
  test(`${what} breaks ${rule ?? "no rule"}`, () => {
    const ruleAt = (used?: Amount) => violationOf(policyOf(limits), used, demandOf(figures))?.rule;
    assert.equal(ruleAt(USED), rule);
    assert.equal(ruleAt(), rule === "maxDelete" ? rule : undefined, "before the prefix is counted");
  });
}

test("a refusal names the figure and the way out", () => {
  for (const [limits, detail] of [
    [{ maxDelete: 0 }, /delete 2 keys under "a\/", and may delete 0; ask an administrator/],
    [{ maxDelete: 1 }, /may delete 1; delete in parts/],
    [{ maxKeys: 1 }, /^"a\/" has 10 of 1 key, and the request would add 3;/],
    [{ maxKeys: 2 }, /add 3; ask an/],
    [{ maxKeys: 3 }, /add 3; delete keys, or ask an/],
    [
      { maxBytes: 99 },
      /takes 100.* of 99.* would add 7.*; ask an administrator to raise the limit$/,
    ],
  ] as const) {
    assert.match(
      violationOf(policyOf(limits), USED, demandOf({ deleted: 2, growth: 3, bytes: 7 }))!.detail,
      detail,
    );
  }
});

test("a rollback is not told to delete keys that it would bring back", () => {
  const demand = demandOf({ growth: 1, isRollback: true });
  assert.match(violationOf(policyOf({ maxKeys: 10 }), USED, demand)!.detail, /not roll back/);
});

for (const [kind, limit] of [
  ["keys", "maxKeys"],
  ["bytes", "maxBytes"],
] as const) {
  const policy = policyOf({ [limit]: USED[kind] + 100 });

  test(`the members share a fifth of the free ${kind}, and a single member has all`, () => {
    for (const [members, underWay, asked, waits] of [
      [1, 60, 40, false],
      [1, 60, 41, true],
      [2, 9, 1, false],
      [2, 10, 1, true],
      [5, 1, 3, false],
      [5, 1, 4, true],
      [5, 0, 100, false],
      [5, 100, 0, false],
    ] as const) {
      const reserved = { keys: 0, bytes: 0, [kind]: underWay };
      const demand = demandOf({ [kind]: asked });
      assert.equal(
        mustWait(policy, { used: USED, reserved }, demand, members),
        waits,
        `${members} members, ${underWay} + ${asked}`,
      );
      assert.equal(mustWait(policy, { used: undefined, reserved }, demand, members), false);
    }
  });

  test(`under ${limit}, only a request that adds ${kind} needs room`, () => {
    assert.equal(needsRoom(policy, demandOf({ [kind]: 1 })), true);
    assert.equal(needsRoom(policy, demandOf({ keys: 1, bytes: 1, [kind]: 0 })), false);
  });
}

test("a put that keeps its value waits for all bytes under way, if bytes are limited", () => {
  const waits = (limits: Partial<Policy>, bytes: number) =>
    mustWait(
      policyOf(limits),
      { used: USED, reserved: { keys: 0, bytes } },
      demandOf({ keepsValue: true }),
      1,
    );
  assert.deepEqual(
    [waits({ maxBytes: 1e6 }, 1), waits({ maxBytes: 1e6 }, 0), waits({}, 1)],
    [true, false, false],
  );
});
