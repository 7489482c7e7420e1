import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { Authorizer } from "../../../../src/server/api/access/authorizer.ts";
import { run } from "../cluster/run.ts";
import { withFeatures } from "../features/plan.ts";
import { drawProgressPlan } from "./plan.ts";

const plan = withFeatures(drawProgressPlan(12, 5000), ["users", "distance"]);

// Runs before any test begins, because the hooks of the test runner make every promise slow.
const overtaken = await run({ ...plan, faults: [] });
const { identify } = Authorizer.prototype;
mock.method(Authorizer.prototype, "identify", function (this: Authorizer, caller) {
  const identity = identify.call(this, caller);
  if (identity === undefined || identity.authRevision < 20) return identity;
  return { ...identity, authRevision: identity.authRevision - 1 };
} satisfies typeof identify);
const stale = await run({ ...plan, faults: [] });

test("a write that a change of users has overtaken may be refused", () => {
  assert.deepEqual(overtaken.violations, []);
  assert.ok(overtaken.trace.some((line) => /p-m\d is refused put.*auth store is old/.test(line)));
});

test("a member that refuses a write as overtaken without such a change breaks the rule", () => {
  assert.match(stale.violations.join(), /refused a write, but no user changed/);
});
