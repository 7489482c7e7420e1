import assert from "node:assert/strict";
import { test } from "node:test";
import { clientTurnBudget, withOvertime } from "./turn-budget.ts";

test("clients that send much wait for the proposals before theirs", () => {
  const member = { pendingProposals: 0 };
  const asked: (string | number)[] = [];
  const turns = clientTurnBudget(member, {
    turnHasLasted: (ms) => {
      asked.push(ms);
      return false;
    },
    soon: () => asked.push("soon"),
    later: () => asked.push("later"),
  });
  const spent = [0, 1, 1000, 1001].map((pending) => {
    member.pendingProposals = pending;
    turns.soon(() => {});
    return turns.turnIsSpent();
  });
  assert.deepEqual(
    asked,
    ["soon", 4, "soon", 1, "soon", 1, "later"],
    "turns are short beside writes",
  );
  assert.deepEqual(spent, [false, false, false, true]);
});

test("a member with overtime reads on in a spent turn, unless writes queue already", () => {
  const isSpent = ({ hasOvertime = true, pendingProposals = 1, hasUnappliedEntries = false }) => {
    const newOvertime = () => ({ isSpent: () => !hasOvertime });
    const member = { pendingProposals, hasUnappliedEntries, newOvertime };
    return withOvertime({ turnIsSpent: () => true, soon: () => {} }, member).turnIsSpent();
  };
  assert.equal(isSpent({}), false);
  assert.equal(isSpent({ hasOvertime: false }), true);
  assert.equal(isSpent({ hasUnappliedEntries: true }), true);
  assert.equal(isSpent({ pendingProposals: 1001 }), true);
});
